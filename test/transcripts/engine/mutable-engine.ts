import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { compileFunction } from "node:vm";
import { build, type PluginBuild } from "esbuild";
import type { Player } from "./player.ts";

/** An engine whose weights and replay rules can be replaced. */
export interface MutableEngine {
  /** The constants of costs.ts, by name. */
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
    makeMutable(plugin, /engine.costs\.ts$/, /(?<=const (\w+) = )[\d_]+(?=;)/g, weights);
    makeMutable(plugin, /engine.version\.ts$/, /(?<=^ {2}(\w+): )\d+(?=,.*const peerAbilities)/gms, rules);
  };
  const { outputFiles } = await build({
    entryPoints: [join(import.meta.dirname, "../../../../test/transcripts/engine/player.ts")],
    bundle: true,
    write: false,
    platform: "node",
    target: "node20",
    plugins: [{ name: "mutations", setup }],
  });
  const evaluate = compileFunction(`${outputFiles[0]!.text}; return module.exports.Player`, [
    "module",
    "require",
    "mutations",
  ]);
  return { weights, rules, load: (mutations) => evaluate({}, createRequire(import.meta.url), mutations) };
}

/** Lets `mutations` override each number in a file that matches `pattern`, whose group is its name. Adds it to `found`. */
function makeMutable(plugin: PluginBuild, file: RegExp, pattern: RegExp, found: Map<string, number>): void {
  plugin.onLoad({ filter: file }, ({ path }) => ({
    loader: "ts",
    contents: readFileSync(path, "utf8").replace(pattern, (number, name: string) => {
      found.set(name, Number(number.replaceAll("_", "")));
      return `mutations.${name} ?? ${number}`;
    }),
  }));
}
