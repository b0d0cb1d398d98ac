import type { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { commands, routed } from "../../protocol/commands/table.ts";
import type { State } from "../state/state.ts";
import { nameAt, nameOfScript, scriptPrograms } from "./programs.ts";
import { rulesOf } from "./rules.ts";

/** The two variants of a command that runs a script: routed as a read, and routed as a write. */
interface Routes {
  readonly read: Command;
  readonly write: Command;
}

/** The variants of the script commands, by the IDs of the outer and the inner command. */
const routes = new Map<number, Routes>();

/** Whether a command runs a script or a function. */
export function runsScript({ script }: Command): boolean {
  return script !== undefined;
}

/**
 * Returns the read or write variant of a command, depending on its script. A script that declares no-writes
 * is a read and needs no log entry. However, EVAL_RO of a script that the cluster has not stored yet is a
 * write, so that it is stored for EVALSHA_RO.
 */
export function routedScript(state: State, command: Command, args: Arguments): Command {
  const { inner, prefix } = command;
  if (inner.script === undefined || (prefix !== undefined && prefix !== "user")) return command;
  const key = command.id * commands.length + inner.id;
  let route = routes.get(key);
  if (route === undefined) {
    route = { read: routed(command, "read"), write: routed(command, "write") };
    routes.set(key, route);
  }
  return isReading(state, inner, args.text(command.innerAt + 1)) ? route.read : route.write;
}

/**
 * Whether a command runs a script that cannot modify keys, even if the cluster has not stored the script yet.
 */
export function isReadOnlyScript(state: State, command: Command, args: Arguments): boolean {
  if (!runsScript(command)) return false;
  if (command.flags.includes("readonly")) return true;
  if (command.script === "function") return isReading(state, command, args.text(1));
  // Most scripts have no shebang line, and need not be copied.
  if (command.script === "text")
    return args.bytes[args.start[1]!] === numberSign && readOnlyHead.test(args.text(1));
  const name = nameAt(args, 1);
  return state.scripts.textOf(name, 1) === "#" && readOnlyHead.test(state.scripts.textOf(name)!);
}

const numberSign = 0x23;
/** Matches a shebang line that declares the flag `no-writes`. */
const readOnlyHead = /^#![^\n]*[=,]no-writes[,\s]/;

function isReading(state: State, { script: reference, flags }: Command, script: string): boolean {
  // An unknown function is routed as a write: it may be defined in a log entry that this member has not
  // applied yet.
  if (reference === "function")
    return (
      flags.includes("readonly") || state.functions.find(script)?.info.flags.includes("no-writes") === true
    );
  const name = reference === "text" ? nameOfScript(script) : script.toLowerCase();
  if (reference === "text" && !state.scripts.has(name)) return false;
  return (
    flags.includes("readonly") || scriptPrograms.find(name, rulesOf(state))?.flags.has("no-writes") === true
  );
}

/**
 * Follows the user's name in KVORUM AS if the client runs the script in each shard itself, so that commands such as
 * KEYS may cover only this one. No user name ends with it: an ACL name has no space, and an etcd name is UTF-8,
 * which has no byte 0xff.
 */
export const oneShardSuffix = " shard\xff";
