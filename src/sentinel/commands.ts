import { version } from "../base/version.ts";
import { redisVersion } from "../engine/version.ts";
import type { Arguments } from "../protocol/arguments.ts";
import type { Command } from "../protocol/commands/definition.ts";
import { commandNamed } from "../protocol/commands/table.ts";
import { HOLD } from "../replica/hold.ts";
import { noAuth } from "../server/admission.ts";
import { clientHandlers } from "../server/commands/client/client.ts";
import { connectionHandlers, promptConnectionHandlers } from "../server/commands/client/connection.ts";
import { loginHandlers, unsupportedProtocol } from "../server/commands/client/hello.ts";
import { pubsubHandlers, subscribing } from "../server/commands/pubsub.ts";
import type { Connection } from "../server/connection/connection.ts";
import {
  isHttpRequest,
  malformedRequest,
  unknownSubcommand,
  wrongArity,
} from "../server/connection/request-errors.ts";
import type { ClientContext, LocalHandler } from "../server/context.ts";
import type { SentinelHost } from "./host.ts";
import type { Leader } from "./leadership.ts";
import { answerWithLeader, subcommands } from "./subcommands.ts";

/**
 * The commands of the Sentinel port. Connection commands such as PING reuse the handlers of the Redis port.
 */
export class SentinelCommands {
  readonly #handlers: ReadonlyMap<string, LocalHandler>;

  constructor(host: SentinelHost) {
    const handlers: Record<string, LocalHandler> = {
      ...loginHandlers({
        logObject: "sentinel",
        notANumber: unsupportedProtocol,
        notAuthenticated: noAuth,
        isOptional: !host.server.settings.sentinelAuth,
        describe: () => ({ mode: "sentinel" }),
      }),
      ping: promptConnectionHandlers.ping!,
      quit: connectionHandlers.quit!,
      subscribe: subscribing("channel", () => host.hub),
      psubscribe: subscribing("pattern", () => host.hub),
      unsubscribe: pubsubHandlers.unsubscribe!,
      punsubscribe: pubsubHandlers.punsubscribe!,
      publish: ({ out }) => out.error("ERR Only HELLO messages are accepted by Sentinel instances."),
      client: clientCommand,
      command: ({ out }) => out.map(0),
      info: (client) => answerWithLeader(host, client, info),
      role: (client) => role(host, client),
      sentinel: (client, args) => sentinel(host, client, args),
    };
    this.#handlers = new Map(Object.entries(handlers));
  }

  /** Executes one command. Returns false if it has to wait, as for the reply to the previous one. */
  dispatch(connection: Connection, args: Arguments): boolean {
    if (connection.isWaiting) return false;
    const name = args.text(0).toLowerCase();
    const handler = this.#handlers.get(name);
    const command = handler && (commandNamed(name) ?? sentinelCommand);
    const refusal =
      malformedRequest(command, command, args) ||
      connection.server.admission.decideAtSentinel(connection, command!, args);
    if (refusal === HOLD) return false;
    if (refusal === "") handler!(connection, args, command!);
    else if (isHttpRequest(args)) connection.close("whenSent");
    else connection.out.error(refusal);
    return true;
  }
}

/**
 * The definition of SENTINEL, which is not in the Redis command table. It has the same arity and flags as
 * CLIENT.
 */
const sentinelCommand: Command = { ...commandNamed("client")!, name: "sentinel", fullName: "sentinel" };

function sentinel(host: SentinelHost, client: ClientContext, args: Arguments): void {
  const name = args.text(1).toLowerCase();
  const found = subcommands.get(name);
  if (found === undefined) client.out.error(unknownSubcommand(sentinelCommand, args));
  else if (found.arity >= 0 && found.arity !== args.count) client.out.error(wrongArity(`sentinel|${name}`));
  else found.run(host, client, args);
}

function role({ name }: SentinelHost, { out }: ClientContext): void {
  out.array(2);
  out.bulkText("sentinel");
  out.array(1);
  out.bulkText(name);
}

function info(
  { out }: ClientContext,
  leader: Leader | undefined,
  { name, view, server, clients }: SentinelHost,
): void {
  const address = leader === undefined ? ":0" : `${leader.client.host}:${leader.client.port}`;
  const masterInfo = [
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
      ["master0", masterInfo.join(",")],
    ],
  };
  const texts = Object.entries(sections).map(
    ([title, fields]) => `# ${title}\r\n${fields.map((field) => `${field.join(":")}\r\n`).join("")}`,
  );
  out.verbatim("txt", texts.join("\r\n"));
}

/** Handles CLIENT. Supports only the subcommands that client libraries send when they connect. */
function clientCommand(client: ClientContext, args: Arguments, command: Command): void {
  const found = clientSubcommands.find(({ name, arity }) => args.is(1, name) && args.count === arity);
  if (args.is(1, "setinfo") && args.count === 4) client.out.ok();
  else if (found === undefined) client.out.error(unknownSubcommand(command, args));
  else clientHandlers[found.fullName]!(client, args, found);
}

const clientSubcommands = ["id", "getname", "setname"].map((name) => commandNamed(`client|${name}`)!);
