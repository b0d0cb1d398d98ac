import assert from "node:assert/strict";
import { test } from "node:test";
import { applyChecked, withoutUnenforced } from "./rule-checks.ts";
import { UserRules } from "./user-rules.ts";

test("a rule is rejected if it denies something that clients could still do", () => {
  const rejected = ["-ft.search|payroll", "-JSON.GET|k", "(~* -bf.exists|k +get)", "-sentinel", "-select|1"];
  const accepted = [
    "+json.get|k",
    "-json.debug|memory",
    "-json.debug|fields",
    "-ts.get|k",
    "-failover",
    "+sentinel",
  ];
  const isAccepted = (rule: string): boolean => applyChecked(new UserRules(), rule) === "";
  assert.deepEqual([...rejected, ...accepted].filter(isAccepted), accepted);
});

test("a stored user with such rules can be changed, and written without them", () => {
  const user = UserRules.from("on +@all -json.get|k -sentinel -ts.get (~-sentinel +get -ft.info|a)");
  assert.equal(applyChecked(user, "-set"), "");
  assert.equal(
    withoutUnenforced(user.text),
    "on resetchannels +@all -ts.get -set (~-sentinel resetchannels -@all +get)",
  );
});
