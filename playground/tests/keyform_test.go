package tests

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/synodlab/synod/.ci/testenv"
)

func openKeys(t *testing.T, n *realNode) playTab {
	t.Helper()
	p := openPageOf(t, desktop, n.page)
	p.press(".action-bar", "Keys")
	return p
}

func (p playTab) listKeys(prefix string) {
	p.t.Helper()
	p.do(fmt.Sprintf("%s.value = %q", element("[name=prefix]"), prefix))
	p.press(".keylist", "List")
}

func TestKeysAreListedInPagesAndValuesStayText(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	n := launchNodes(t, 1, directRoute)[0]
	for i := range 10 {
		put(t, n, fmt.Sprint("a/", i), "<img src=x>")
	}
	put(t, n, "a/huge", strings.Repeat("x", 1<<20))
	put(t, n, "a/\xff", "\x00\xfe")
	put(t, n, "a0", "outside the prefix")
	p := openKeys(t, n)
	p.awaitText(".key-pages", "1–10 of 13")
	p.listKeys("a/")
	p.awaitText(".key-pages", "1–10 of 12")
	p.press(".keylist", "a/3")
	p.awaitText(".keyform output", "is “<img src=x>”")
	p.press(".keylist", "Next")
	p.awaitText(".key-pages", "11–12 of 12")
	p.press(".keylist", `a/\\xff`)
	p.wait(textOf(".keyform output") + `.includes("\\x00\\xfe")`)
	p.press(".keylist", "a/huge")
	p.awaitText(".keyform output", "has 1.0 MiB")
	require.Less(t, len(p.text(".keyform output")), 5000)
	p.press(".keylist", "Previous")
	p.awaitText(".key-pages", "1–10 of 12")
	require.Empty(t, p.accessibilityViolations())
}

func TestPageOffersNoKeysWithoutHTTPKV(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := openKeys(t, launchNodes(t, 1, directRoute, "--http-kv=false")[0])
	p.awaitText(".store", "--http-kv")
	p.wait("!" + element(".store input"))
}

func TestKeyFormReadsAndWritesKeysOfARealCluster(t *testing.T) {
	t.Parallel()
	nodes := launchNodes(t, 1, directRoute)
	long := "<b>grün</b>" + strings.Repeat("x", 200)
	put(t, nodes[0], "colour", long)
	p := openKeys(t, nodes[0])
	p.do(`document.querySelector(".keyform [name=key]").focus()`)
	p.typeText("colour")
	p.pressEnter()
	p.awaitText(".keyform output", "“colour” is “"+long+"” (revision 2).")
	p.typeText("\tred")
	p.pressEnter()
	p.awaitText(".keyform output", "ms (revision 3).")
	p.awaitChosen("1", "colour=red")
	p.press(".keyform", "Delete")
	p.awaitText(".keyform output", "Deleted “colour”.")
	p.press(".keyform", "Read")
	p.awaitText(".keyform output", "There is no key “colour”.")
}

func TestKeyFormAsksForALoginWhenAuthIsEnabled(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	nodes := launchNodes(t, 1, directRoute)
	put(t, nodes[0], "colour", "green")
	client, err := clientv3.New(clientv3.Config{
		Endpoints: []string{nodes[0].client}, Logger: zap.NewNop()})
	require.NoError(t, err)
	defer client.Close()
	must := func(_ any, err error) { require.NoError(t, err) }
	must(client.UserAdd(t.Context(), "root", "sesame"))
	must(client.RoleAdd(t.Context(), "root"))
	must(client.UserGrantRole(t.Context(), "root", "root"))
	must(client.UserAdd(t.Context(), "ann", "sesame"))
	must(client.RoleAdd(t.Context(), "painter"))
	must(client.UserGrantRole(t.Context(), "ann", "painter"))
	must(client.RoleGrantPermission(t.Context(), "painter", "c", "d",
		clientv3.PermissionType(clientv3.PermReadWrite)))
	must(client.AuthEnable(t.Context()))
	p := openKeys(t, nodes[0])
	p.awaitText(".key-pages", "requires a user and a password")

	p.do(`document.querySelector(".keyform [name=key]").focus()`)
	p.typeText("colour")
	p.pressEnter()
	p.awaitText(".keyform output", "requires a user and a password")
	p.typeText("\t\tann\tses")
	p.pressEnter()
	p.awaitText(".keyform output", "authentication failed")
	p.typeText("ame")
	p.pressEnter()
	p.awaitText(".key-pages", "no permission")
	p.listKeys("c")
	p.press(".keyform", "Read")
	p.awaitText(".keylist ul", "colour")
	p.awaitText(".keyform output", "“colour” is “green”")
	require.False(t, eval[bool](p.tab, `!!document.querySelector(".keyform [name=password]")`))
	p.press(".keyform", "Delete")
	p.awaitText(".keyform output", "Deleted “colour”.")
}
