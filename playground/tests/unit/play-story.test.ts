import assert from "node:assert/strict";
import { test } from "node:test";
import { Script } from "../../src/play/script";
import { retell } from "../../src/play/story";
import "./library";

const SIX = "members S1 S2 S3 S4 S5 S6";
const withS6 = Script.fresh().with(1000, ["restart S6", SIX]);

test("the start of an added server is not told as a restart", () => {
  assert.equal(retell(withS6.with(2000, ["crash S1"])), "added S6, then stopped S1");
  assert.equal(retell(withS6.with(2000, ["restart S7", `${SIX} S7`])), "added S6 and S7");
});

test("a real restart is told, even in the same instant as a change of members", () => {
  const removal = ["restart S4", "members S1 S2 S3 S4"];
  assert.equal(
    retell(Script.fresh().with(1000, ["crash S4", ...removal])),
    "stopped S4, restarted S4, then changed the members",
  );
  assert.match(retell(withS6.with(2000, ["crash S6", "restart S6", SIX])), /restarted S6/);
});

test("a change of members that Play has sent again is told once", () => {
  const resent = withS6.with(1001, [SIX]).with(2000, ["crash S1"]).with(9000, [SIX]);
  assert.equal(retell(resent), "added S6, then stopped S1");
});
