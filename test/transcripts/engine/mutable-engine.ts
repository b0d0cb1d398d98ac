import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join, relative, sep } from "node:path";
import { compileFunction } from "node:vm";
import { build, type PluginBuild } from "esbuild";
import type { Player } from "./player.ts";
import { weightsIn } from "./weights.ts";

const root = join(import.meta.dirname, "../../../..");

/** An engine whose weights and replay rules can be replaced. */
export interface MutableEngine {
  /** The value of each weight, by its file and name. */
  readonly weights: ReadonlyMap<string, number>;
  /** The engine version of each replay rule. */
  readonly rules: ReadonlyMap<string, number>;
  /** Evaluates all modules again with these values, so that derived constants change too. */
  load(mutations: Readonly<Record<string, { valueOf(): number }>>): typeof Player;
}

/** Bundles the player and the engine into one function, which is much faster to call than the modules are to import. */
export async function bundleMutableEngine(): Promise<MutableEngine> {
  const weights = new Map<string, number>();
  const rules = new Map<string, number>();
  const setup = (plugin: PluginBuild): void => {
    plugin.onLoad({ filter: /src.engine.version\.ts$/ }, ({ path }) => ({
      loader: "ts",
      contents: withMutableRules(path, rules),
    }));
    plugin.onLoad({ filter: /src.(engine|json|lua|rdb)\W.*\.ts$/ }, ({ path }) =>
      // The steps of the storage layer are units of its background work, and are not charged.
      /engine.storage/.test(path) ? undefined : { loader: "ts", contents: withMutableWeights(path, weights) },
    );
  };
  const { outputFiles } = await build({
    entryPoints: [join(root, "test/transcripts/engine/player.ts")],
    bundle: true,
    write: false,
    platform: "node",
    target: "node26",
    plugins: [{ name: "mutations", setup }],
  });
  const evaluate = compileFunction(`${outputFiles[0]!.text}; return module.exports.Player`, [
    "module",
    "require",
    "mutations",
  ]);
  return { weights, rules, load: (mutations) => evaluate({}, createRequire(import.meta.url), mutations) };
}

/** Returns the source of version.ts, in which `mutations` overrides the replay rules. Adds them to `found`. */
function withMutableRules(path: string, found: Map<string, number>): string {
  const rule = /(?<=^ {2}(\w+): )\d+(?=,$)/gms;
  return readFileSync(path, "utf8").replace(rule, (version, name: string) => {
    found.set(name, Number(version));
    return `mutations.${name} ?? ${version}`;
  });
}

/** Like `withMutableRules`, for the weights of any file. Those with the same name are numbered from the second on. */
function withMutableWeights(path: string, found: Map<string, number>): string {
  const source = readFileSync(path, "utf8");
  const file = relative(join(root, "src"), path).replaceAll(sep, "/");
  let [result, at] = ["", 0];
  for (const { name, value, start, end } of weightsIn(path, source)) {
    let key = `${file}: ${name}`;
    for (let count = 2; found.has(key); count++) key = `${file}: ${name} (${count})`;
    found.set(key, value);
    result += `${source.slice(at, start)}(mutations[${JSON.stringify(key)}] ?? ${value})`;
    at = end;
  }
  return result + source.slice(at);
}
