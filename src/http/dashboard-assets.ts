import { join } from "node:path";
import { systemFiles } from "../platform/disk/files.ts";

/**
 * The dashboard's build output, dist/dashboard. This module runs either from dist/src/http or from the bundle
 * in dist/cli.
 */
const folder = join(import.meta.dirname.replace(/(?<=[\\/]dist[\\/])(?:cli|src[\\/]http)$/, ""), "dashboard");

const fileBytesMax = 1_048_576;

/** Reads a file of the built dashboard. In the library, scripts/inline-assets.ts replaces this module. */
export function readDashboardAsset(name: string): string {
  return systemFiles.readText(join(folder, name), fileBytesMax);
}
