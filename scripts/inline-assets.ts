import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { Plugin } from "esbuild";
import { bundle, output } from "./bundling.ts";

/**
 * Replaces the modules that read files next to the code with modules that contain those files. The library then
 * also works in an application's bundle, which is deployed without them.
 */
export const inlineAssets: Plugin = {
  name: "inline-assets",
  setup(build) {
    build.onLoad({ filter: /dashboard-assets\.js$/ }, () => ({ contents: dashboardModule() }));
    build.onLoad({ filter: /start-worker\.js$/ }, async () => ({ contents: await workerModule() }));
  },
};

function dashboardModule(): string {
  const folder = join(output, "dashboard");
  const assets = readdirSync(folder).map((name) => [name, readFileSync(join(folder, name), "utf8")]);
  return `export const readDashboardAsset = (name) => new Map(JSON.parse(${literal(assets)})).get(name);`;
}

async function workerModule(): Promise<string> {
  const entryPoints = ["src/peers/liveness/liveness-worker.js"];
  const [{ text }] = await bundle({ entryPoints, format: "cjs", minifyWhitespace: true });
  return `import { Worker } from "node:worker_threads";
    export const startWorker = (options) => new Worker(JSON.parse(${literal(text)}), { ...options, eval: true });`;
}

/** Returns a string literal with the JSON of a value. It has no line breaks, so link-chunks.ts sees no statement in it. */
function literal(value: unknown): string {
  return JSON.stringify(JSON.stringify(value));
}
