import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { KvClient } from "../../src/client/index.ts";
import { releaseFolder } from "../support/old-release.ts";

/** Returns the client of the release `commit`, or of the working tree, for a node on 127.0.0.1. */
export async function clientOf(commit: string | undefined, port: number): Promise<KvClient> {
  if (commit === undefined) return new KvClient(`127.0.0.1:${port}`);
  const released = await import(pathToFileURL(join(releaseFolder(commit), "dist/src/client/index.js")).href);
  return new released.KvClient(`127.0.0.1:${port}`);
}
