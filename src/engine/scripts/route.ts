import type { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/spec/row.ts";
import { commandNamed, routed } from "../../protocol/spec/table.ts";
import type { Engine } from "../engine.ts";
import { nameOfScript, scriptPrograms } from "./programs.ts";

/** A command that runs a script, as a read and as a write. */
interface Routes {
  readonly read: Command;
  readonly write: Command;
}

const runners: readonly string[] = ["eval", "eval_ro", "evalsha", "evalsha_ro", "fcall", "fcall_ro"];
const withUser: readonly string[] = ["kvorum|as", "kvorum|full"];
/** The argument of KVORUM AS at which the command begins that runs the script. */
export const scriptBehindUser = 3;

/** By the ids of commands. */
const routes: (Routes | undefined)[] = [];
for (const name of [...runners, ...withUser]) {
  const command = commandNamed(name)!;
  routes[command.id] = { read: routed(command, "read"), write: routed(command, "write") };
}

/** Whether a command runs a script or a function. */
export function runsScript({ fullName }: Command): boolean {
  return runners.includes(fullName);
}

/**
 * The command with the route that it needs here and now. A script that says that it does not write is a read, and needs no entry of the
 * log. But EVAL_RO of a script that the cluster does not know yet is a write, which makes it known for EVALSHA_RO.
 */
export function routedScript(engine: Engine, command: Command, args: Arguments): Command {
  const route = command.isPlain ? undefined : routes[command.id];
  if (route === undefined) return command;
  const isRead = withUser.includes(command.fullName)
    ? isReading(engine, args.text(scriptBehindUser).toLowerCase(), args.text(scriptBehindUser + 1))
    : isReading(engine, command.name, args.text(1));
  return isRead ? route.read : route.write;
}

function isReading(engine: Engine, command: string, script: string): boolean {
  if (command.startsWith("fcall")) {
    const known = engine.functions.find(script);
    return known === undefined || known.facts.flags.includes("no-writes");
  }
  const isByText = !command.startsWith("evalsha");
  const name = isByText ? nameOfScript(script) : script.toLowerCase();
  if (isByText && !engine.scripts.has(name)) return false;
  return command.endsWith("_ro") || scriptPrograms.find(name)?.flags.has("no-writes") === true;
}
