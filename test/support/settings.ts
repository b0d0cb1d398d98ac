import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { type ConfigReading, readConfig } from "../../src/node/config.ts";
import { ConfigError } from "../../src/settings/config-error.ts";
import { readForeignFlags } from "../../src/settings/foreign/flags.ts";
import { loadConfigFile } from "../../src/settings/load-file.ts";
import { TemporaryFolder } from "./temporary-folder.ts";

export interface Sources {
  /** Files to create, by path. The one named "main" is the configuration file. `$DIR` in a text is their directory. */
  readonly files?: Readonly<Record<string, string | Buffer>>;
  readonly flags?: Readonly<Record<string, unknown>>;
  /** Flags of Redis or etcd, separated by spaces. */
  readonly foreign?: string;
  /** `$DIR` in a value is the directory of the files. */
  readonly environment?: Readonly<Record<string, string>>;
}

export interface Outcome {
  /** The settings that are not at their defaults, as `kvorum config` shows them, except `maxmemory-scope`. */
  readonly changed: Readonly<Record<string, unknown>>;
  /** The errors and refusals, one per line. */
  readonly errors: string;
  readonly warnings: string;
  readonly notes: string;
  /** Undefined if a value is invalid. */
  readonly config?: ConfigReading["config"];
}

/** Reads a configuration from real files. Their directory is removed from all paths in the texts of the outcome. */
export async function configure({
  files = {},
  flags = {},
  foreign,
  environment = {},
}: Sources): Promise<Outcome> {
  using folder = new TemporaryFolder();
  const expand = (text: string): string => text.replaceAll("$DIR", folder.path);
  const shorten = (...lines: readonly string[]): string => lines.join("\n").replaceAll(`${folder.path}/`, "");
  for (const [name, contents] of Object.entries(files)) {
    mkdirSync(dirname(join(folder.path, name)), { recursive: true });
    writeFileSync(join(folder.path, name), typeof contents === "string" ? expand(contents) : contents);
  }
  const { flags: foreignFlags, unknown } = readForeignFlags(foreign?.split(" ") ?? []);
  assert.equal(unknown, undefined);
  const workingDirectory = process.cwd();
  try {
    const file = "main" in files ? await loadConfigFile(join(folder.path, "main")) : undefined;
    // The result depends on data in the working directory, such as that of `npm start`.
    process.chdir(mkdtempSync(join(folder.path, "empty-")));
    const { config, settings, refusals, warnings, notes } = readConfig({
      flags,
      foreignFlags,
      environment: Object.fromEntries(
        Object.entries(environment).map(([name, value]) => [name, expand(value)]),
      ),
      file,
    });
    const changed = settings
      .filter(({ name, source }) => source !== "default" && name !== "maxmemory-scope")
      .map(({ name, value }) => [name, typeof value === "string" ? shorten(value) : value]);
    return {
      changed: Object.fromEntries(changed),
      errors: shorten(...refusals),
      warnings: shorten(...warnings),
      notes: shorten(...notes),
      config,
    };
  } catch (error) {
    const problems = error instanceof ConfigError ? error.problems : [(error as Error).message];
    return { changed: {}, errors: shorten(...problems), warnings: "", notes: "" };
  } finally {
    process.chdir(workingDirectory);
  }
}
