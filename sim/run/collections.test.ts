import assert from "node:assert/strict";
import { test } from "node:test";
import { Engine } from "../../src/engine/engine.ts";
import { engineVersionMax } from "../../src/engine/version.ts";
import { execute, itemOf } from "../../test/support/engine/costly-transactions.ts";
import { tooMuch } from "./collections.ts";

test("the commands that are meant to roll a transaction back exceed the current work limit", () => {
  const engine = new Engine([1, 2]);
  engine.raiseVersion(engineVersionMax);
  engine.advance(1_700_000_000_000, 0);
  assert.match(execute(engine, itemOf(tooMuch)), /^-EXECABORT .*TOO_LARGE the transaction takes longer/);
  assert.equal(engine.revision, 0);
});
