import assert from "node:assert/strict";
import { connect } from "node:net";
import { test } from "node:test";
import { placeholders } from "../../sim/commands/catalog.ts";
import { checkOf } from "../../sim/commands/equivalence.ts";
import { drawProgram, type Request } from "../../sim/commands/program.ts";
import { Prng } from "../../sim/prng.ts";
import { commandNamed } from "../../src/protocol/commands/table.ts";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { lower, quoted } from "../differential/conversation.ts";
import { parseReply, ReplyFrames, type ReplyTree } from "../differential/reply-tree.ts";
import { SpawnedNode } from "../support/server/spawned-node.ts";
import { testSize } from "../support/test-size.ts";
import { password, RestCluster } from "./rest-cluster.ts";

/**
 * Sends the programs of sim/commands to the REST port of each member of a cluster, because node:http does not run in the
 * simulator. Each command must get one reply, in order, and equal to that of a Redis connection to a single node.
 */

const formats = {
  resp2: { "upstash-response-format": "resp2" },
  base64: { "upstash-encoding": "base64" },
  json: {},
} as const;
type Format = keyof typeof formats;
type Route = "pipeline" | "multi-exec";
type Commands = readonly (readonly string[])[];
/** Sends commands as one request, or on a new connection. A transaction ends with EXEC, and has only its reply. */
type Send = (route: Route, commands: Commands) => Promise<ReplyTree[]>;

for (const shards of [0, 2])
  test(`each command gets the reply of a single node, once and in order, with ${shards || "no"} shards`, async () => {
    await using cluster = await RestCluster.startWith(shards, "--databases", "64");
    await using reference = await SpawnedNode.startWith({ runMsMax: 0 }, "--memory", "--databases", "64");
    const members = cluster.founders.flatMap((id) => (shards > 1 ? [id, `${id}.1`] : [id]));
    const sendResp: Send = (route, commands) => sendToRedisPort(reference.port, route, commands);
    const sent = { pipeline: 0, "multi-exec": 0 };
    for (let seed = 1; seed <= testSize(1, 40); seed++) {
      const clients = (Object.keys(formats) as Format[]).flatMap((format) => [format, format]);
      const runs = clients.map(async (format, owner) => {
        const random = new Prng(100 * seed + owner);
        const member = members[(seed + owner) % members.length]!;
        const sendHttp: Send = (route, commands) =>
          sendToRestPort(cluster.urlOf(member), format, route, commands);
        const [expectedOf, actualOf] = await Promise.all([withIds(sendResp), withIds(sendHttp)]);
        const program = drawProgram(random, {
          scope: { tags: [`{a${owner}}`, `{b${owner}}`], databases: [2 * owner + 2, 2 * owner + 3] },
          ...{ pipelines: 50, members: 3, isSharded: shards > 1, kind: "mixed" },
        });
        for (const pipeline of program)
          for (const [route, requests] of split(pipeline.map(forHttp), random.chance(0.7))) {
            const commands = requests.map(({ args }) => args.map(String));
            const [expected, actual] = await Promise.all([
              expectedOf(route, commands),
              actualOf(route, commands),
            ]);
            const where = `seed ${seed}, ${member}/${route} in ${format}`;
            assert.equal(actual.length, expected.length, `${where}: ${JSON.stringify(commands)}`);
            for (const [at, reply] of expected.entries()) {
              const { args, check } = route === "pipeline" ? requests[at]! : requests.at(-1)!;
              const isRaw = format === "resp2" && route === "pipeline";
              const wanted = isRaw ? reply : asInJson(reply, format === "base64");
              const received = isRaw ? actual[at]! : withKindsOf(wanted, actual[at]!);
              if (!check!(wanted, received))
                assert.fail(
                  `${where}: ${args[0]} at ${at} of ${JSON.stringify(commands)}\n${show(received)}\ninstead of\n${show(wanted)}`,
                );
            }
            sent[route]++;
          }
      });
      await Promise.all(runs);
      for (const send of [sendResp, sendToRestPort.bind(undefined, cluster.urlOf("n1"), "resp2")])
        assert.equal((await send("pipeline", [["FLUSHALL"]]))[0]!.head, "OK");
    }
    assert.ok(sent.pipeline > 300 && sent["multi-exec"] > 20, JSON.stringify(sent));
  });

/** Makes the arguments valid UTF-8, and replaces a command that the port rejects because it changes the connection. */
function forHttp({ args, check }: Request): Request {
  const name = lower(args[0]);
  const command = commandNamed(`${name}|${lower(args[1])}`) ?? commandNamed(name);
  const isRejected = command?.changesConnection && command.group !== "transactions" && name !== "select";
  const words = (isRejected ? ["PING"] : args).map((arg) => Buffer.from(String(arg)));
  return { args: words, check: check ?? checkOf(words) };
}

/** Divides a pipeline into requests. With `extracts`, its transactions become requests to /multi-exec. */
function split(pipeline: readonly Request[], extracts: boolean): [Route, readonly Request[]][] {
  const names = pipeline.map(({ args }) => lower(args[0]));
  const start = names.indexOf("multi");
  const end = names.findIndex((name, at) => at > start && ["exec", "discard"].includes(name));
  const hasOthers = names.slice(start + 1, end).some((name) => commandNamed(name)?.group === "transactions");
  if (!extracts || start < 0 || names[end] !== "exec" || end === start + 1 || hasOthers)
    return [["pipeline", pipeline]];
  const parts: [Route, readonly Request[]][] = [
    ["pipeline", pipeline.slice(0, start)],
    ["multi-exec", pipeline.slice(start + 1, end + 1)],
    ...split(pipeline.slice(end + 1), extracts),
  ];
  return parts.filter(([, requests]) => requests.length > 0);
}

/** Opens a session and a lease, and returns a function that inserts their IDs into the commands. */
async function withIds(send: Send): Promise<Send> {
  const lines = ["SESSION OPEN 600000", "SELECT 1", "LEASE GRANT 600000"];
  const replies = await send(
    "pipeline",
    lines.map((line) => line.split(" ")),
  );
  const [session, , lease] = replies.map(({ head, bytes }) => bytes?.toString() ?? head);
  assert.match(`${session} ${lease}`, /^\S+ \d+$/);
  const ids = new Map<string, string>([
    [placeholders.session, session!],
    [placeholders.lease, lease!],
  ]);
  return (route, commands) =>
    send(
      route,
      commands.map((words) => words.map((word) => ids.get(word) ?? word)),
    );
}

async function sendToRedisPort(port: number, route: Route, commands: Commands): Promise<ReplyTree[]> {
  const all = route === "pipeline" ? commands : [["MULTI"], ...commands];
  const socket = connect(port, "127.0.0.1");
  socket.write(Buffer.concat(all.map((words) => encodeRequest(words))));
  const [frames, replies] = [new ReplyFrames(), [] as ReplyTree[]];
  for await (const chunk of socket)
    if (replies.push(...frames.push(chunk).map(parseReply)) >= all.length) break;
  // The REST port reports the cause of EXECABORT.
  return route === "pipeline" ? replies : [replies.find(({ kind }) => kind === "-") ?? replies.at(-1)!];
}

async function sendToRestPort(
  url: string,
  format: Format,
  route: Route,
  commands: Commands,
): Promise<ReplyTree[]> {
  const response = await fetch(`${url}/${route}`, {
    method: "POST",
    headers: { authorization: `Bearer ${password}`, ...formats[format] },
    body: JSON.stringify(route === "pipeline" ? commands : commands.slice(0, -1)),
  });
  const body = Buffer.from(await response.arrayBuffer());
  const isRejected = route === "multi-exec" && body.toString().startsWith("{");
  assert.equal(response.status, isRejected ? 400 : 200, `${body} for ${JSON.stringify(commands)}`);
  if (format === "resp2" && route === "pipeline") {
    const frames = new ReplyFrames();
    const replies = frames.push(body).map(parseReply);
    assert.equal(frames.rest.length, 0);
    return replies;
  }
  // JSON.parse would round large integers.
  const text = body
    .toString()
    .replace(/"(?:[^"\\]|\\.)*"|(-?\d+)/g, (all, digits) => (digits ? `{"integer":"${digits}"}` : all));
  const { elements, ...tree } = treeOf(JSON.parse(text), format === "base64" ? "base64" : "utf8");
  return route === "pipeline" ? [...elements] : [{ ...tree, elements }];
}

type Json = null | string | Json[] | { result?: Json; error?: string; integer?: string };

function treeOf(value: Json, encoding: "base64" | "utf8"): ReplyTree {
  if (value === null) return line("$", "-1");
  if (typeof value === "string") return bulk(Buffer.from(value, encoding));
  if (Array.isArray(value))
    return { ...line("*", String(value.length)), elements: value.map((one) => treeOf(one, encoding)) };
  if (value.integer !== undefined) return line(":", value.integer);
  if (value.error !== undefined) return line("-", Buffer.from(value.error).toString("latin1"));
  return treeOf(value.result!, value.result === "OK" ? "utf8" : encoding);
}

/** Replaces the bytes that are not UTF-8, as a JSON response does. */
function asInJson(reply: ReplyTree, isBase64: boolean): ReplyTree {
  const replaced = (bytes: Buffer): Buffer => Buffer.from(bytes.toString());
  if (reply.kind === "-") return line("-", replaced(Buffer.from(reply.head, "latin1")).toString("latin1"));
  if (reply.bytes !== null) return isBase64 ? reply : bulk(replaced(reply.bytes));
  return { ...reply, elements: reply.elements.map((one) => asInJson(one, isBase64)) };
}

/** JSON has one type for simple and bulk strings, and one null. */
function withKindsOf(model: ReplyTree | undefined, reply: ReplyTree): ReplyTree {
  if (model?.kind === "+" && reply.bytes !== null) return line("+", reply.bytes.toString("latin1"));
  if (model?.kind === "*" && reply.kind === "$" && reply.head === "-1") return line("*", "-1");
  return { ...reply, elements: reply.elements.map((one, at) => withKindsOf(model?.elements[at], one)) };
}

function line(kind: string, head: string): ReplyTree {
  return { kind, head, bytes: null, elements: [] };
}

function bulk(bytes: Buffer): ReplyTree {
  return { ...line("$", String(bytes.length)), bytes };
}

function show({ kind, head, bytes, elements }: ReplyTree): string {
  return [kind + head, ...(bytes === null ? [] : [quoted(bytes)]), ...elements.map(show)].join(" ");
}
