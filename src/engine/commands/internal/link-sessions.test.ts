import assert from "node:assert/strict";
import { test } from "node:test";
import { EngineClient } from "../../../../test/support/engine/harness.ts";
import { limits } from "../../../base/limits.ts";
import { CommandObserver } from "../../../protocol/command-observer.ts";
import { commandOf } from "../../../protocol/commands/table.ts";
import { ReplyWriter } from "../../../protocol/reply-writer.ts";
import { encodeArguments } from "../../executor/transaction.ts";
import { readSession, sessionLength, writeSession } from "../../state/sessions/session-chunk.ts";

/** A member with one link session. It does not have the link, so nobody receives the replies. */
class Follower extends EngineClient {
  readonly id: number = Number(this.run("KVORUM", "LINK", "OPEN", 60_000));

  /** Applies a numbered command, and returns its stored reply. */
  applyNumbered(sequence: number, line: string, link?: ReplyWriter): string | undefined {
    const args = encodeArguments(
      `SESSION ID ${this.id} ${sequence} 1 ${line}`.split(" ").map((word) => Buffer.from(word)),
    );
    const out = link ?? new ReplyWriter();
    out.muted = link === undefined;
    const slice = this.engine.executor.execute(commandOf(args), args, 0, out);
    while (slice?.() === false);
    return this.engine.sessions.find(this.id)!.replies.get(sequence);
  }
}

test("a link session stores each reply in the protocol of its client", () => {
  const member = new Follower();
  member.run("ZADD", "z", 1, "a", 2, "b");
  assert.equal(member.applyNumbered(2, "ZPOPMIN z 1"), "*2\r\n$1\r\na\r\n$1\r\n1\r\n");
  assert.equal(member.applyNumbered(5, "ZPOPMIN z 1"), "*1\r\n*2\r\n$1\r\nb\r\n,2\r\n");
});

test("it stores the replies of reads and writes that run in time slices", () => {
  const member = new Follower();
  const count = 2 * limits.elementsAtOnce;
  member.run("RPUSH", "list", ...Array.from({ length: count }, () => "x"));
  const expected = `*${count}\r\n${"$1\r\nx\r\n".repeat(count)}`;
  assert.equal(member.applyNumbered(2, "LRANGE list 0 -1"), expected);
  assert.equal(member.applyNumbered(4, `LPOP list ${count}`), expected);
});

test("large replies never make it refuse a write, and their memory is bounded and released", () => {
  const member = new Follower();
  const { sessions } = member.engine;
  member.run("SETRANGE", "large", limits.sessionReplyBytesMax / 2, "x");
  for (let sequence = 2; sequence < 40; sequence += 2) member.applyNumbered(sequence, "GETEX large");
  assert.equal(member.applyNumbered(40, "INCR n"), ":1\r\n");
  assert.ok(
    sessions.linkReplyBytes > limits.sessionBytesMax / 2 && sessions.linkReplyBytes <= limits.sessionBytesMax,
  );
  member.run("KVORUM", "LINK", "RENEW", member.id, 42);
  assert.equal(sessions.linkReplyBytes, 0);
});

test("a sealed session executes nothing, reports the same outcomes again, and stays sealed in a snapshot", () => {
  const member = new Follower();
  member.applyNumbered(2, "INCR n");
  const outcomes = member.run("KVORUM", "LINK", "SEAL", member.id, 2, 4);
  assert.match(outcomes, /:1/);
  member.applyNumbered(4, "INCR n");
  assert.equal(member.run("GET", "n"), '"1"');
  assert.equal(member.run("KVORUM", "LINK", "SEAL", member.id, 2, 4), outcomes);
  const session = member.engine.sessions.find(member.id)!;
  const chunk = Buffer.alloc(sessionLength(session));
  writeSession(chunk, 0, session);
  const { link, replies } = readSession(chunk, 0).session;
  assert.deepEqual([link, replies], ["sealed", session.replies]);
});

test("the member with the link stores the same reply, although its client has a backlog of output", () => {
  const member = new Follower();
  member.run("RPUSH", "list", ...Array.from({ length: 2 * limits.elementsAtOnce }, () => "x"));
  const backlog = new ReplyWriter();
  backlog.ok();
  backlog.observer = new CommandObserver();
  backlog.observer.wrapSlices =
    ({ name }, _args, slice) =>
    () => {
      if (name === "lrange") backlog.setAside();
      return slice();
    };
  assert.equal(
    member.applyNumbered(2, "LRANGE list 0 -1", backlog),
    member.applyNumbered(4, "LRANGE list 0 -1"),
  );
});
