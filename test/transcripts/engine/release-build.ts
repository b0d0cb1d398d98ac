import { readFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { Execution, Handler } from "../../../src/engine/executor/execution.ts";
import type { Executor } from "../../../src/engine/executor/executor.ts";
import { collectionFlag, rawFlag } from "../../../src/engine/storage/memory/record.ts";
import { type Release, releaseFolder } from "../../support/old-release.ts";
import { type Build, currentBuild } from "./build.ts";

/** Loads the engine of a release. */
export async function loadBuild(release: Release): Promise<Build> {
  if (release.engineVersion === 1) return loadFirstBuild(release);
  if (release.engineVersion === 7) return loadSecondBuild(release);
  const paths = [
    "test/support/engine/harness",
    "src/engine/snapshot/state-hash",
    "src/replica/apply/applier",
    ...(release.engineVersion === 8 ? [] : ["test/support/engine/snapshot-chunks"]),
  ];
  return {
    ...(await load(release, paths)),
    supports: currentBuild.supports,
    transact: currentBuild.transact,
  };
}

/** The first release has one engine version and no work limit. */
async function loadFirstBuild(release: Release): Promise<Build> {
  const paths = ["test/engine-harness", "src/replica/applier", "src/engine/commands/index"];
  const modules = await load<{ engineHandlers: Record<string, Handler> }>(release, paths);
  return {
    ...modules,
    stateHash: await loadEarlyStateHash(urlOf(release, "src/engine/state-hash")),
    supports: (_, { fullName }) => fullName in modules.engineHandlers,
    transact: (client, commands) => ({
      replies: client.transaction(...commands),
      stepsLeft: Number.POSITIVE_INFINITY,
    }),
  };
}

/** The second release shows the budget only to handlers, so each transaction ends with a PING whose handler reads it. */
async function loadSecondBuild(release: Release): Promise<Build> {
  const modules = await load<{ handlersById: Handler[] }>(release, [
    "test/engine-harness",
    "src/replica/apply/applier",
    "src/engine/commands/index",
  ]);
  let stepsLeft = 0;
  modules.handlersById[modules.commandOf(["PING"]).id] = ({ workLeft }: Execution): void => {
    stepsLeft = workLeft;
  };
  return {
    ...modules,
    stateHash: await loadEarlyStateHash(urlOf(release, "src/engine/snapshot/state-hash")),
    supports: ({ engine }, command) => (engine as unknown as Executor).has(command),
    transact: (client, commands) => ({ replies: client.transaction(...commands, ["PING"]), stepsLeft }),
  };
}

/** Loads a hash function from before 0.2.0, and makes it number the two flags of a record as later releases do. */
async function loadEarlyStateHash(url: URL): Promise<Build["stateHash"]> {
  const source = readFileSync(url, "utf8")
    .replace("isRaw(arena, handle) ? 1", `isRaw(arena, handle) ? ${rawFlag}`)
    .replace("isCollection(arena, handle) ? 2", `isCollection(arena, handle) ? ${collectionFlag}`)
    .replace(/(?<=from ")[^"]+/g, (path) => new URL(path, url).href);
  return (await import(`data:text/javascript,${encodeURIComponent(source)}`)).stateHash;
}

function urlOf(release: Release, path: string): URL {
  return pathToFileURL(join(releaseFolder(release), "dist", `${path}.js`));
}

/** Returns the combined exports of some modules of a release. */
async function load<Extra = unknown>(release: Release, paths: readonly string[]): Promise<Build & Extra> {
  return Object.assign({}, ...(await Promise.all(paths.map((path) => import(urlOf(release, path).href)))));
}
