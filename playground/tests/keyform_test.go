package tests

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/synodlab/synod/.ci/testenv"
)

func TestKeyFormReadsAndWritesKeysOfARealCluster(t *testing.T) {
	t.Parallel()
	nodes, origin := startRealNodes(t, 1)
	long := "<b>grün</b>" + strings.Repeat("x", 200)
	put(t, nodes[0], "colour", long)
	p := openAt(t, desktop, origin, "")
	p.awaitText(".keyform", "Write")
	p.do(`document.querySelector(".keyform [name=key]").focus()`)
	p.typeText("colour")
	p.pressEnter()
	p.awaitText(".keyform output", "“colour” is “"+long+"” (revision 2).")
	p.typeText("\tred")
	p.pressEnter()
	p.awaitText(".keyform output", "ms (revision 3).")
	p.awaitText(".log", "put colour=red")
	p.press(".keyform", "Delete")
	p.awaitText(".keyform output", "Deleted “colour”.")
	p.press(".keyform", "Read")
	p.awaitText(".keyform output", "There is no key “colour”.")
}

func TestKeyFormAsksForALoginWhenAuthIsEnabled(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	nodes, origin := startRealNodes(t, 1)
	put(t, nodes[0], "colour", "green")
	client, err := clientv3.New(clientv3.Config{
		Endpoints: []string{nodes[0].client}, Logger: zap.NewNop()})
	require.NoError(t, err)
	defer client.Close()
	must := func(_ any, err error) { require.NoError(t, err) }
	must(client.UserAdd(t.Context(), "root", "sesame"))
	must(client.RoleAdd(t.Context(), "root"))
	must(client.UserGrantRole(t.Context(), "root", "root"))
	p := openAt(t, desktop, origin, "")
	p.awaitText(".keyform", "Write")
	must(client.AuthEnable(t.Context()))

	p.do(`document.querySelector(".keyform [name=key]").focus()`)
	p.typeText("colour")
	p.pressEnter()
	p.awaitText(".keyform output", "requires a user and a password")
	p.typeText("\t\troot\tses")
	p.pressEnter()
	p.awaitText(".keyform output", "authentication failed")
	p.typeText("ame")
	p.pressEnter()
	p.awaitText(".keyform output", "“colour” is “green”")
	require.False(t, eval[bool](p, `!!document.querySelector(".keyform [name=password]")`))
	p.press(".keyform", "Delete")
	p.awaitText(".keyform output", "Deleted “colour”.")
}
