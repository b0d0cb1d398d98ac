import { Glob } from "../../../base/glob.ts";
import { limits } from "../../../base/limits.ts";
import type { Arguments } from "../../../protocol/arguments.ts";
import type { ClientContext, LocalHandler, ServerContext } from "../../context.ts";
import { syntaxError } from "../reading.ts";
import { shareCacheSettings } from "./cache.ts";
import { type Parameter, parameterNamed, parameters } from "./parameters.ts";
import { setThroughLog } from "./replicated.ts";

/** CONFIG: shows settings, and changes those that can change while the node runs. */
export const configHandlers: Readonly<Record<string, LocalHandler>> = {
  "config|get": get,
  "config|set": set,
  "config|resetstat": resetStat,
  "config|rewrite": ({ out }) => out.error("ERR The server is running without a config file"),
};

/** CONFIG GET parameter-or-pattern …, in any case. */
function get({ out, server }: ClientContext, args: Arguments): void {
  if (args.count - 2 > limits.configPatternsMax) {
    out.error(`TOO_LARGE at most ${limits.configPatternsMax} parameters are asked for at once`);
    return;
  }
  const found = new Map<Parameter, string>();
  for (let i = 2; i < args.count; i++) {
    for (const [parameter, shownName] of matches(args, i)) {
      if (!found.has(parameter)) found.set(parameter, shownName);
    }
  }
  out.map(found.size);
  for (const [parameter, shownName] of found) {
    out.bulkText(shownName);
    out.bulkText(parameter.read(server));
  }
}

/** Parameters that match the argument, each with the name to show: a plain name keeps the case in which the client wrote it. */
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

/** CONFIG SET parameter value …: changes all of them, or none if one is wrong. */
function set(client: ClientContext, args: Arguments): void {
  const { out, server } = client;
  const changes = args.count % 2 === 0 ? readChanges(args, server) : syntaxError;
  if (typeof changes === "string") {
    out.error(changes);
    return;
  }
  setThroughLog(client, args, (kept) => {
    const { maxmemoryPolicy } = server.settings;
    for (const change of changes) change();
    server.settings.onChange();
    shareCacheSettings(server, kept, maxmemoryPolicy);
    out.ok();
  });
}

/** Checks all values of CONFIG SET. Returns functions that put them in force, or an error for the first wrong one. */
function readChanges(args: Arguments, server: ServerContext): (() => void)[] | string {
  const wanted: Parameter[] = [];
  for (let i = 2; i < args.count; i += 2) {
    const name = args.text(i).slice(0, 128);
    const parameter = parameterNamed(name);
    if (parameter === undefined) {
      return `ERR Unknown option or number of arguments for CONFIG SET - '${name}'`;
    }
    if (parameter.change === undefined) return failure(name, "can't set immutable config");
    if (wanted.includes(parameter)) return failure(name, "duplicate parameter");
    wanted.push(parameter);
  }
  const changes: (() => void)[] = [];
  for (const [i, parameter] of wanted.entries()) {
    if (args.lengthOf(3 + 2 * i) > limits.configBytesMax)
      return failure(parameter.name, `a value may have ${limits.configBytesMax} bytes`);
    const change = parameter.change!(args.text(3 + 2 * i), server.settings, server);
    if (typeof change === "string") return failure(parameter.name, change);
    changes.push(change);
  }
  return changes;
}

function failure(name: string, reason: string): string {
  return `ERR CONFIG SET failed (possibly related to argument '${name}') - ${reason}`;
}

function resetStat({ out, server }: ClientContext): void {
  server.resetStats();
  server.loop.reset();
  out.ok();
}
