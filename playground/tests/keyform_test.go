package tests

import (
	"strings"
	"testing"
)

func TestThePageReadsAndWritesKeysOfItsCluster(t *testing.T) {
	nodes, origin := realNodes(t, 1)
	long := "<b>grün</b>" + strings.Repeat("x", 200)
	put(t, nodes[0], "colour", long)
	p := openAt(t, desk, origin, "")
	p.shows(".keyform", "Put")
	p.do(`document.querySelector(".keyform [name=key]").focus()`)
	p.keys("colour")
	p.enter()
	p.shows(".keyform output", "“colour” is “"+long+"” since revision 2.")
	p.keys("\tred")
	p.enter()
	p.shows(".keyform output", "“colour” is written: revision 3.")
	p.shows(".log", "put colour=red")
	p.press(".keyform", "Delete")
	p.shows(".keyform output", "“colour” is deleted.")
	p.press(".keyform", "Get")
	p.shows(".keyform output", "There is no key “colour”.")
}
