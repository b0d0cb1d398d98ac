import { KvorumError } from "../../../base/errors.ts";
import { Glob } from "../../../base/glob.ts";
import { limits } from "../../../base/limits.ts";
import type { Arguments } from "../../../protocol/arguments.ts";
import { catchUp } from "../../../replica/caller.ts";
import { Invalid } from "../../../settings/definition.ts";
import type { SettingChanges } from "../../../settings/settings.ts";
import type { ClientContext, LocalHandler, ServerContext } from "../../context.ts";
import { clusterSettings } from "../../settings/replicated-settings.ts";
import { resetCounters } from "../../stats/totals.ts";
import { errorOf, syntaxError } from "../parsing.ts";
import {
  bindRejectionOf,
  type Parameter,
  parameterNamed,
  parameters,
  readParameter,
  rejectionOf,
  setFailure,
  tlsRejectionOf,
} from "./parameters.ts";
import { type Step, stepsFor } from "./steps.ts";

/** CONFIG: reports settings, and changes those that can change at runtime. */
export const configHandlers: Readonly<Record<string, LocalHandler>> = {
  "config|get": get,
  "config|set": set,
  "config|resetstat": resetStat,
  "config|rewrite": rewrite,
};

/** CONFIG GET parameter-or-pattern …, ignoring case. */
function get({ out, server }: ClientContext, args: Arguments): void {
  if (args.count - 2 > limits.configPatternsMax) {
    out.error(`TOO_LARGE at most ${limits.configPatternsMax} parameters are asked for at once`);
    return;
  }
  const found = new Map<Parameter, readonly [name: string, value: string]>();
  for (let i = 2; i < args.count; i++) {
    for (const [parameter, name] of matches(args, i)) {
      const value = found.has(parameter) ? undefined : readParameter(parameter, server);
      if (value !== undefined) found.set(parameter, [name, value]);
    }
  }
  out.map(found.size);
  for (const [name, value] of found.values()) {
    out.bulkText(name);
    out.bulkText(value);
  }
}

/** Returns the parameters that match an argument, each with the name to report. An exact name keeps the client's spelling. */
function matches(args: Arguments, index: number): [Parameter, string][] {
  if (args.lengthOf(index) > limits.configPatternBytesMax) return [];
  const text = args.text(index);
  if (!/[[*?]/.test(text)) {
    const parameter = parameterNamed(text);
    return parameter === undefined ? [] : [[parameter, text]];
  }
  const glob = new Glob(Buffer.from(text.toLowerCase(), "latin1"));
  return parameters
    .filter(({ name, isHidden }) => !isHidden && glob.matches(Buffer.from(name, "latin1"), 0, name.length))
    .map((parameter) => [parameter, parameter.name]);
}

/** CONFIG SET parameter value …: changes all parameters, or none if one is invalid. */
function set(client: ClientContext, args: Arguments): void {
  const { out, server, late, mayAnswerLater } = client;
  const changes = args.count % 2 === 0 ? parseChanges(args, server) : syntaxError;
  if (typeof changes === "string") {
    out.error(changes);
    return;
  }
  // A loading member cannot store the password, and the one that it loads would replace it.
  const unavailable = server.replica.availability.readError;
  if (changes.requirepass !== undefined && unavailable !== undefined) {
    out.error(unavailable);
    return;
  }
  const reply = (error?: Error): void => {
    if (error === undefined) out.ok();
    else out.error(error instanceof KvorumError ? errorOf(error) : error.message);
  };
  const [step] = stepsFor(client, changes);
  if (mayAnswerLater && (step !== undefined || dependsOnLog(changes, server)))
    late.when(runStepsAndSet(client, changes), reply);
  else if (step !== undefined)
    out.error(`ERR ${step.name} cannot be set inside a transaction: send it alone`);
  else {
    const committed = apply(changes, server);
    if (committed === undefined) reply();
    else late.when(committed, reply);
  }
}

/** Whether the effect of the changes depends on replicated state, such as the eviction policy or the user "default". */
function dependsOnLog(changes: SettingChanges, { replica }: ServerContext): boolean {
  const isShared = changes.requirepass !== undefined || clusterSettings.some(({ key }) => key in changes);
  return isShared && replica.persistence !== undefined;
}

/** Applies the values to this node. If some are written to the log, returns a promise that settles when the reply is due. */
function apply(
  changes: SettingChanges,
  { access, replicatedSettings }: ServerContext,
  isCurrent: boolean = true,
): Promise<void> | undefined {
  const password =
    changes.requirepass === undefined ? undefined : access.requirepass.store(changes.requirepass);
  const others = replicatedSettings.set(changes, isCurrent);
  return password === undefined ? others : Promise.all([password, others]).then(() => {});
}

/**
 * Waits until this member has the cluster's current settings. Returns false if it is loading or has no leader: the command
 * then continues, so that such a member can be repaired. Rejects if it has a leader, but lags too far.
 */
async function catchUpWithLeader({ replica }: ServerContext): Promise<boolean> {
  const error = await catchUp(replica);
  if (error !== "" && replica.availability.receivesChanges) throw new Error(error);
  return error === "";
}

async function runStepsAndSet(client: ClientContext, changes: SettingChanges): Promise<void> {
  const { server } = client;
  const isCurrent = !dependsOnLog(changes, server) || (await catchUpWithLeader(server));
  let committed: Promise<void> | undefined;
  const done: Step[] = [];
  try {
    for (const step of stepsFor(client, changes)) {
      await step.run();
      done.unshift(step);
    }
    committed = apply(changes, server, isCurrent);
  } catch (error) {
    for (const step of done) await step.undo?.();
    throw error;
  }
  // The values stay in effect here even if their commit fails, so the steps are not undone.
  await committed;
  if (done.some(({ isReplicated }) => isReplicated)) await server.shards?.sharedState.spreadSettings([]);
}

/** Parses and validates the arguments of CONFIG SET. Returns the new values, or the error reply for the first invalid one. */
function parseChanges(args: Arguments, server: ServerContext): SettingChanges | string {
  const named: Parameter[] = [];
  for (let i = 2; i < args.count; i += 2) {
    const name = args.text(i).slice(0, 128);
    const parameter = parameterNamed(name);
    if (parameter === undefined)
      return `ERR Unknown option or number of arguments for CONFIG SET - '${name}'`;
    if (parameter.setting.scope === "start") return setFailure(name, "can't set immutable config");
    if (named.includes(parameter)) return setFailure(name, "duplicate parameter");
    named.push(parameter);
  }
  const changes: Record<string, unknown> = {};
  for (const [i, { name, setting }] of named.entries()) {
    const index = 3 + 2 * i;
    if (args.lengthOf(index) > limits.configBytesMax)
      return setFailure(name, `value exceeds the limit of ${limits.configBytesMax} bytes`);
    const value = setting.type.parse(args.text(index), "config", server.settings[setting.key]);
    const reason = value instanceof Invalid ? value.reason : rejectionOf({ [setting.key]: value }, server);
    if (reason !== undefined) return setFailure(name, reason);
    changes[setting.key] = value;
  }
  const exposure = bindRejectionOf(changes, server);
  if (exposure !== undefined) return setFailure("bind", exposure);
  // A certificate and its key are valid only together.
  const tls = named.find(({ name }) => name.startsWith("tls-"));
  const reason = tls && tlsRejectionOf(changes, server);
  return reason === undefined ? changes : setFailure(tls!.name, reason);
}

function rewrite({ out, server }: ClientContext): void {
  out.error(
    server.settings.initial.hasConfigFile
      ? "ERR Rewriting config file: kvorum never changes it. Edit the file to keep a value after a restart"
      : "ERR The server is running without a config file",
  );
}

function resetStat({ out, server }: ClientContext): void {
  resetCounters(server);
  server.loop.reset();
  out.ok();
}
