import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { KvClient } from "../../src/client/index.ts";
import { type Release, releaseFolder } from "../support/old-release.ts";

/** Returns the client of a release, or of the working tree, for a local node. */
export async function clientOf(
  release: Release | undefined,
  port: number,
  host = "127.0.0.1",
): Promise<KvClient> {
  if (release === undefined) return new KvClient(`${host}:${port}`);
  const released = await import(pathToFileURL(join(releaseFolder(release), "dist/src/client/index.js")).href);
  return new released.KvClient(`${host}:${port}`);
}
