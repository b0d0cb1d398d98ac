import assert from "node:assert/strict";
import { test } from "node:test";
import { EngineClient } from "../../../test/support/engine/harness.ts";
import { CommandObserver, type Requirement } from "../../protocol/command-observer.ts";
import { commandOf } from "../../protocol/commands/table.ts";
import { ReplyWriter } from "../../protocol/reply-writer.ts";
import { encodeArguments } from "../executor/transaction.ts";
import { introducedIn } from "../version.ts";

class Explainer extends CommandObserver {
  override explain({ what, since }: Requirement): string {
    return ` (${what} ${since})`;
  }
}

const unknown = "ERR Unknown Redis command called from script";
const failure = "local failure = redis.pcall('xinsert', 'key', '1-0', 'field', 'value')";

function heldClient(): EngineClient {
  const client = new EngineClient();
  client.engine.raiseVersion(introducedIn.idempotentEntries - 1);
  return client;
}

/** Executes a command for a client that gets explanations, and returns the encoded reply. */
function execute({ engine }: EngineClient, protocol: number, ...words: readonly unknown[]): string {
  const args = encodeArguments(words.map((word) => Buffer.from(String(word))));
  const out = Object.assign(new ReplyWriter(), { protocol, observer: new Explainer() });
  engine.executor.execute(commandOf(args), args, 0, out);
  return out.textFrom(0);
}

for (const open of ["SESSION OPEN", "KVORUM LINK OPEN"])
  test(`neither the script nor a session of ${open} gets the explanation of a withheld command`, () => {
    const client = heldClient();
    const id = Number(client.run(...open.split(" "), 60_000));
    const script = `${failure} return {failure, failure.err, failure}`;
    const replyWith = (note: string) =>
      `*3\r\n-${unknown}${note}\r\n$${unknown.length}\r\n${unknown}\r\n-${unknown}${note}\r\n`;
    // The sequence number selects the protocol of a link session, which may differ from that of its writer.
    for (const [i, protocol] of [2, 2, 3, 3].entries()) {
      const reply = execute(client, protocol, "SESSION", "ID", id, i + 1, 1, "EVAL", script, 0);
      assert.equal(reply, replyWith(" (xinsert 11)"));
      assert.equal(client.engine.sessions.find(id)!.replies.get(i + 1), replyWith(""));
    }
  });

test("an error that is discarded with the rest of its reply leaves no explanation", () => {
  const client = heldClient();
  const id = Number(client.run("SESSION", "OPEN", 60_000));
  client.run("KVORUM", "SCRIPTTIME", 10);
  const endless = `${failure} local all = {failure} all[2], all[3] = all, all return all`;
  const reply = execute(client, 2, "SESSION", "ID", id, 1, 1, "EVAL", endless, 0);
  assert.match(reply, /^-[^\r]+\r\n$/);
  assert.doesNotMatch(reply, /xinsert/);
});

const xinsert = "redis.pcall('xinsert', 'key', '1-0', 'field', 'value')";
const xadd = "redis.pcall('xadd', 'key', 'idmp', 'p', 'i', '*', 'field', 'value')";

for (const [script, explanation] of [
  [`return ${xinsert}`, "xinsert 11"],
  [xinsert.replace("pcall", "call"), "xinsert 11"],
  [`return ${xadd}`, "xadd with these arguments 11"],
  [xinsert.replace("pcall", "acl_check_cmd"), "xinsert 11"],
  [`local e = ${xinsert} redis.pcall('incrby', 'key', 'x') redis.call('ping') return e`, "xinsert 11"],
  [`${xinsert} return redis.pcall('missing')`, undefined],
  [`${xinsert} return redis.error_reply('ERR other')`, undefined],
  ["return redis.pcall('xinsert', 'key')", undefined],
  ["return redis.pcall('kvorum', 'track', 'key', 0)", undefined],
  ["return redis.pcall('json.set', 'key', '$', '{', 'px', 5)", undefined],
  ["return redis.pcall('xinfo')", undefined],
  ["redis.acl_check_cmd('missing')", undefined],
] as const)
  test(`the error of ${script} has ${explanation ? "an" : "no"} explanation`, () => {
    const reply = execute(heldClient(), 2, "EVAL", script, 0);
    assert.match(reply, /^-ERR/);
    assert.equal(/ \(([\w| ]+ \d+)\)\r\n$/.exec(reply)?.[1], explanation);
  });

test("an explanation does not pass to the next script", () => {
  const client = heldClient();
  execute(client, 2, "EVAL", xinsert, 0);
  assert.equal(execute(client, 2, "EVAL", `return redis.error_reply('${unknown}')`, 0), `-${unknown}\r\n`);
});
