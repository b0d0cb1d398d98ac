import { version } from "../base/version.ts";
import { defaultUser } from "../engine/state/users/users.ts";
import type { Arguments } from "../protocol/arguments.ts";
import { noPassword, redisVersion } from "../server/commands/client/hello.ts";
import { nameProblem } from "../server/commands/client/names.ts";
import { unknownCommand } from "../server/connection/dispatch.ts";
import type { SentinelConnection } from "./connection.ts";
import type { SentinelHost } from "./server.ts";
import { subcommands } from "./subcommands.ts";
import { subscribing, unsubscribing } from "./subscribing.ts";

/** A command of the Sentinel port. */
export type Handler = (
  host: SentinelHost,
  connection: SentinelConnection,
  args: Arguments,
) => Promise<void> | void;

interface Entry {
  /** Number of arguments with the name; -n: n or more. */
  readonly arity: number;
  readonly run: Handler;
}

/** What a Sentinel answers beside SENTINEL itself. */
const commands: ReadonlyMap<string, Entry> = new Map<string, Entry>([
  ["sentinel", { arity: -2, run: sentinel }],
  ["ping", { arity: -1, run: ping }],
  ["hello", { arity: -1, run: hello }],
  ["auth", { arity: -2, run: auth }],
  ["info", { arity: -1, run: info }],
  ["role", { arity: 1, run: role }],
  ["client", { arity: -2, run: client }],
  ["command", { arity: -1, run: (_host, { out }) => out.map(0) }],
  ["subscribe", { arity: -2, run: subscribing("channel", "subscribe") }],
  ["psubscribe", { arity: -2, run: subscribing("pattern", "psubscribe") }],
  ["unsubscribe", { arity: -1, run: unsubscribing("channel", "unsubscribe") }],
  ["punsubscribe", { arity: -1, run: unsubscribing("pattern", "punsubscribe") }],
  ["publish", { arity: 3, run: (_host, { out }) => out.error(notForMessages) }],
  ["quit", { arity: -1, run: quit }],
]);

export function carryOut(
  host: SentinelHost,
  connection: SentinelConnection,
  args: Arguments,
): Promise<void> | void {
  const name = args.text(0).toLowerCase();
  const command = commands.get(name);
  const { out } = connection;
  if (command === undefined) {
    const refusal = unknownCommand(args);
    // A browser was tricked into sending an HTTP request.
    if (!refusal.startsWith("ERR ")) connection.closeWhenSent();
    else out.error(refusal);
  } else if (!fits(command.arity, args.count))
    out.error(`ERR wrong number of arguments for '${name}' command`);
  else if (connection.isStranger && !ofStrangers.includes(name)) out.error(notLoggedIn);
  else if (out.protocol === 2 && connection.subscriptions.size > 0 && !ofSubscribers.includes(name))
    out.error(
      `ERR Can't execute '${name}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context`,
    );
  else return command.run(host, connection, args);
}

function fits(arity: number, count: number): boolean {
  return arity >= 0 ? count === arity : count >= -arity;
}

const ofStrangers: readonly string[] = ["auth", "hello", "quit"];
const notLoggedIn = "NOAUTH Authentication required.";
const ofSubscribers: readonly string[] = [
  ...["subscribe", "psubscribe", "unsubscribe", "punsubscribe"],
  ...["ping", "quit"],
];
const notForMessages = "ERR Only HELLO messages are accepted by Sentinel instances.";

function sentinel(host: SentinelHost, connection: SentinelConnection, args: Arguments): Promise<void> | void {
  const { out } = connection;
  const name = args.text(1).toLowerCase();
  const found = subcommands.get(name);
  if (found === undefined)
    out.error(`ERR unknown subcommand '${args.quoted(1).slice(0, 128)}'. Try SENTINEL HELP.`);
  else if (!fits(found.arity, args.count))
    out.error(`ERR wrong number of arguments for 'sentinel|${name}' command`);
  else return found.run(host, connection, args);
}

function ping(_host: SentinelHost, { out, subscriptions }: SentinelConnection, args: Arguments): void {
  const text = args.count > 1 ? args.text(1) : "";
  if (out.protocol === 2 && subscriptions.size > 0) {
    out.array(2);
    out.bulkText("pong");
    out.bulkText(text);
  } else if (args.count > 1) out.bulkText(text);
  else out.simple("PONG");
}

/** HELLO [protover [AUTH username password] [SETNAME name]]: a Sentinel has no role. */
async function hello(_host: SentinelHost, connection: SentinelConnection, args: Arguments): Promise<void> {
  const { out } = connection;
  const wanted = args.count > 1 ? args.text(1) : String(out.protocol);
  if (wanted !== "2" && wanted !== "3") {
    out.error("NOPROTO unsupported protocol version");
    return;
  }
  let login: [name: string, password: Buffer] | undefined;
  for (let i = 2; i < args.count; i++) {
    if (args.is(i, "auth") && i + 2 < args.count) {
      login = [args.text(i + 1), args.copyOf(i + 2)];
      i += 2;
    } else if (args.is(i, "setname") && i + 1 < args.count) connection.name = args.text(++i);
    else {
      out.error(`ERR Syntax error in HELLO option '${args.quoted(i).slice(0, 128)}'`);
      return;
    }
  }
  if (login !== undefined && !(await connection.logIn(...login))) return;
  if (connection.isStranger) out.error(notLoggedIn);
  else introduce(connection, Number(wanted));
}

function introduce({ out, id }: SentinelConnection, protocol: number): void {
  out.protocol = protocol;
  out.map(6);
  for (const [name, value] of [
    ["server", "redis"],
    ["version", redisVersion],
    ["proto", out.protocol],
    ["id", id],
    ["mode", "sentinel"],
  ] as const) {
    out.bulkText(name);
    if (typeof value === "number") out.integer(value);
    else out.bulkText(value);
  }
  out.bulkText("modules");
  out.array(0);
}

/** AUTH [username] password: every user of the cluster may ask here, whatever its rights are. */
async function auth(
  { server }: SentinelHost,
  connection: SentinelConnection,
  args: Arguments,
): Promise<void> {
  const { out } = connection;
  const name = args.count === 2 ? defaultUser : args.text(1);
  if (args.count > 3) out.error("ERR syntax error");
  else if (args.count === 2 && !server.access.needsPassword) out.error(noPassword);
  else if (await connection.logIn(name, args.copyOf(args.count - 1))) out.ok();
}

function role({ name }: SentinelHost, { out }: SentinelConnection): void {
  out.array(2);
  out.bulkText("sentinel");
  out.array(1);
  out.bulkText(name);
}

async function info(
  { name, view, leadership, server, clients }: SentinelHost,
  { out }: SentinelConnection,
): Promise<void> {
  const leader = await leadership.find();
  const address = leader === undefined ? ":0" : `${leader.client.host}:${leader.client.port}`;
  const facts = [
    `name=${name}`,
    `status=${leader === undefined ? "odown" : "ok"}`,
    `address=${address}`,
    `slaves=${view.replicas.length}`,
    `sentinels=${view.sentinels.length + 1}`,
  ];
  const sections = {
    Server: [
      ["redis_version", redisVersion],
      ["kvorum_version", version],
      ["redis_mode", "sentinel"],
      ["run_id", server.parts.runId],
    ],
    Clients: [["connected_clients", clients]],
    Sentinel: [
      ["sentinel_masters", 1],
      ["sentinel_tilt", 0],
      ["sentinel_running_scripts", 0],
      ["sentinel_scripts_queue_length", 0],
      ["sentinel_simulate_failure_flags", 0],
      ["master0", facts.join(",")],
    ],
  };
  const texts = Object.entries(sections).map(
    ([title, fields]) => `# ${title}\r\n${fields.map((field) => `${field.join(":")}\r\n`).join("")}`,
  );
  out.verbatim("txt", texts.join("\r\n"));
}

/** CLIENT: what client libraries send when they connect. */
function client(_host: SentinelHost, connection: SentinelConnection, args: Arguments): void {
  const { out } = connection;
  const isNaming = args.is(1, "setname") && args.count === 3;
  const problem = isNaming ? nameProblem(args, 2, "Client names") : "";
  if (problem !== "") out.error(problem);
  else if (isNaming) {
    connection.name = args.text(2);
    out.ok();
  } else if (args.is(1, "setinfo") && args.count === 4) out.ok();
  else if (args.is(1, "id") && args.count === 2) out.integer(connection.id);
  else if (args.is(1, "getname") && args.count === 2) {
    if (connection.name === "") out.null();
    else out.bulkText(connection.name);
  } else out.error(`ERR unknown subcommand '${args.quoted(1).slice(0, 128)}'. Try CLIENT HELP.`);
}

function quit(_host: SentinelHost, connection: SentinelConnection): void {
  connection.out.ok();
  connection.closeWhenSent();
}
