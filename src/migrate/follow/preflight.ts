import { randomUUID } from "node:crypto";
import { KvorumError } from "../../base/errors.ts";
import { ReplyError } from "../../protocol/reply.ts";
import { visible } from "../../remote/escape.ts";
import { isUnsupported } from "../cluster-keys.ts";
import { infoField, isKvorumIn } from "../redis/info.ts";
import { type Login, RedisNodes } from "../redis/redis-nodes.ts";
import type { SourceParts } from "../source.ts";
import { ResyncError } from "./contract.ts";

type Role = "source" | "destination";
type Options = Pick<SourceParts, "skipsUsers" | "skipsFunctions">;

const opposites = { source: "destination", destination: "source" } as const;
/** The timeout for the commands of a rollback. CLIENT PAUSE WRITE in the source blocks them. */
const rollbackCheckMs = 2_000;

const keyReads = ["dbsize", "scan 0", "exists #", "type #", "dump #", "pexpiretime #"];
const valueReads = ["strlen #", "get #", "lrange # 0 0", "hscan # 0", "sscan # 0", "zscan # 0"];
const streamReads = [
  "xrange # - +",
  "xinfo|stream #",
  "xinfo|groups #",
  "xinfo|consumers # g",
  "xpending # g",
];
/** Commands that have no form without an effect. They are tried only in a transaction that is discarded. */
const creations = ["rpush # x", "sadd # x", "hset # x x"];

/** The commands that each end needs for each kind of data, in forms that change nothing. "#" is an unused key. */
const needs: Readonly<Record<string, Readonly<Record<Role, readonly string[]>>>> = {
  keys: {
    source: [...keyReads, "client|tracking off"],
    destination: [...keyReads, "del #", "restore # 0 invalid"],
  },
  "large or converted values": {
    source: valueReads,
    destination: [...valueReads, ...creations, "set # x XX", "zadd # XX 0 x", "pexpireat # 1"],
  },
  streams: { source: streamReads, destination: streamReads },
  functions: { source: ["function|list"], destination: ["function|load invalid"] },
  users: { source: ["acl|list"], destination: ["acl|list", "acl|setuser # invalid"] },
};

/** A server's reply to INFO, and its errors by command. */
interface Trial {
  readonly address: string;
  readonly info: string;
  readonly errors: ReadonlyMap<string, ReplyError>;
  /** Whether the commands of a rollback were answered too. */
  readonly isComplete: boolean;
}

/**
 * Checks the version of a server and the permissions of the user. Rejects if it cannot serve in `role`. Resolves
 * with warnings: about data that cannot be copied, and about the opposite role, which a rollback needs.
 */
export async function checkServer(
  address: string,
  login: Login,
  role: Role,
  options: Options,
): Promise<string[]> {
  const trial = await tryCommands(address, login, role);
  const obstacle = obstacleOf(trial, role, "keys");
  if (obstacle !== "") throw new KvorumError("ERR", `the ${role} cannot be used: ${visible(obstacle)}`);
  const write = trial.errors.get("del #");
  if (role === "destination" && (write?.code === "READONLY" || write?.code === "NOREPLICAS"))
    throw new ResyncError(`${address} refuses writes: ${visible(write.message)}`);

  const skipped = [options.skipsUsers && "users", options.skipsFunctions && "functions"];
  const kinds = Object.keys(needs).filter((kind) => !skipped.includes(kind));
  const warningsOf = (as: Role, prefix: string): string[] =>
    kinds.flatMap((kind) => {
      const found = obstacleOf(trial, as, kind);
      return found === "" ? [] : `${prefix} copy ${kind}: ${found}`;
    });
  const opposite = opposites[role];
  const rollback = obstacleOf(trial, opposite, "keys");
  const hasKeyPatterns = [...trial.errors.values()].some(
    (error) => error.code === "NOPERM" && !isDenied(error),
  );
  return [
    ...warningsOf(role, "this import cannot"),
    ...(trial.isComplete ? [] : [`a rollback was not checked, because ${address} is paused or busy`]),
    ...(hasKeyPatterns
      ? [
          `the user of ${address} may not read and write all keys, as an import and its rollback do: grant it ~*`,
        ]
      : []),
    ...(rollback === ""
      ? warningsOf(opposite, "a rollback could not")
      : [`a rollback would not work: ${rollback}`]),
  ];
}

/** Returns why a kind of data cannot be copied with the server in `role`, or "". */
function obstacleOf({ address, info, errors }: Trial, role: Role, kind: string): string {
  const version = infoField(info, "redis_version") ?? "";
  if (role === "destination" && !isKvorumIn(info) && Number.parseInt(version, 10) < 7)
    return `${address} runs Redis ${version}: upgrade it to 7.0 or later`;
  const failing = (matches: (error: ReplyError) => boolean): string[] =>
    needs[kind]![role].filter((line) => errors.has(line) && matches(errors.get(line)!)).map(
      (line) => line.split(" ")[0]!,
    );
  // A source that lacks another command either has no such data, or is read in another way.
  const missing = failing(isUnsupported).filter(
    (name) => role === "destination" || name === "client|tracking",
  );
  if (missing.length > 0)
    return `${address} lacks ${missing.join(", ")}: upgrade it, or enable these commands`;
  const denied = failing(isDenied);
  return denied.length === 0 ? "" : `the user of ${address} needs the permissions +${denied.join(" +")}`;
}

/** Whether the user may not execute the command for any key. */
function isDenied({ message }: ReplyError): boolean {
  return /^NOPERM .* to run the /.test(message);
}

/** Sends all needed commands. ACL DRYRUN is no alternative, because restricted users may not execute it. */
async function tryCommands(address: string, login: Login, role: Role): Promise<Trial> {
  const nodes = new RedisNodes(address, login);
  try {
    const info = String(await nodes.askOrThrow(0, ["INFO", "server"]));
    const connection = await nodes.connect(address, {});
    const isQueued = !((await connection.call(["MULTI"])) instanceof ReplyError);
    const key = `kvorum-import-${randomUUID()}`;
    const errors = new Map<string, ReplyError>();
    const send = async (line: string, deadlineMs: number): Promise<void> => {
      if (!isQueued && creations.includes(line)) return;
      const reply = await connection.call(line.replace("#", key).split(/[ |]/), { deadlineMs });
      if (reply instanceof ReplyError) errors.set(line, reply);
    };
    const sendAll = (as: Role, deadlineMs: number): Promise<unknown> =>
      Promise.all(Object.values(needs).flatMap((lines) => lines[as].map((line) => send(line, deadlineMs))));
    await sendAll(role, 0);
    const isComplete = await sendAll(opposites[role], rollbackCheckMs).then(
      () => true,
      () => false,
    );
    return { address, info, errors, isComplete };
  } finally {
    nodes.close("the commands have been tried");
  }
}
