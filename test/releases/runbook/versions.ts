import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { KvClient } from "../../../src/client/index.ts";
import { engineVersionMax } from "../../../src/engine/version.ts";
import { type Release, releaseFolder } from "../../support/old-release.ts";

/** The executable and the client of a release or of the working tree. */
export interface Version {
  readonly engineVersion: number;
  readonly program: string;
  readonly KvClient: typeof KvClient;
}

/** Loads a release, or by default the working tree. */
export async function loadVersion(release?: Release): Promise<Version> {
  const folder = release ? releaseFolder(release) : join(import.meta.dirname, "../../../..");
  const client = await import(pathToFileURL(join(folder, "dist/src/client/index.js")).href);
  return {
    engineVersion: release?.engineVersion ?? engineVersionMax,
    program: join(folder, "bin/kvorum.js"),
    KvClient: client.KvClient,
  };
}
