import { readFileSync } from "node:fs";
import { join, posix } from "node:path";

export interface EntryPoint {
  /** The name of its files in dist/lib, without an extension. */
  readonly name: string;
  /** The path of its module from the repository root or from dist, without an extension. */
  readonly module: string;
}

interface Manifest {
  readonly exports: Record<
    string,
    { readonly "kvorum-source": string; readonly require: { readonly default: string } }
  >;
}

/** Reads the entry points of the package from `exports` in package.json. */
export function readEntryPoints(): EntryPoint[] {
  const { exports }: Manifest = JSON.parse(
    readFileSync(join(import.meta.dirname, "../../package.json"), "utf8"),
  );
  return Object.values(exports).map((conditions) => ({
    name: posix.basename(conditions.require.default, ".cjs"),
    module: posix.normalize(conditions["kvorum-source"]).replace(/\.ts$/, ""),
  }));
}
