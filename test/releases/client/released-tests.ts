import { cpSync, existsSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { type Ending, Running } from "../../support/command-line.ts";
import { releaseFolder } from "../../support/old-release.ts";
import { TemporaryFolder } from "../../support/temporary-folder.ts";

/** The modules from which the tests of a release import public classes, and their replacements in the working tree. */
const replacements: Readonly<Record<string, string>> = {
  "client/index.js": "client/index.js",
  "client/client.js": "client/index.js",
  "client/api/client.js": "client/index.js",
  "client/api/script.js": "client/api/script.js",
  "client/errors.js": "client/errors.js",
  "protocol/reply.js": "protocol/reply.js",
};

const testFolder = "dist/test/client";
const suffix = ".test.js";

export interface TestFile {
  /** The file name without ".test.js". */
  readonly name: string;
  readonly code: string;
}

/** Returns a release's compiled tests of `KvClient`. */
export function testFilesOf(commit: string): TestFile[] {
  const folder = join(releaseFolder(commit), testFolder);
  return readdirSync(folder)
    .filter((file) => file.endsWith(suffix))
    .sort()
    .map((file) => ({ name: basename(file, suffix), code: readFileSync(join(folder, file), "utf8") }));
}

/** Runs test files with the servers and helpers of a release, but with the client of the working tree. */
export async function runWithCurrentClient(commit: string, files: readonly TestFile[]): Promise<Ending> {
  using copy = new TemporaryFolder();
  copyWithCurrentClient(releaseFolder(commit), copy.path);
  const pathOf = ({ name }: TestFile): string => join(copy.path, testFolder, name + suffix);
  for (const file of files) writeFileSync(pathOf(file), file.code);
  const args = ["--test-reporter=spec", join(import.meta.dirname, "suites.js"), ...files.map(pathOf)];
  // With the inherited NODE_TEST_CONTEXT, the process would ignore the reporter.
  const options = { environment: { NODE_TEST_CONTEXT: "" }, runMsMax: 600_000 };
  return await new Running(process.execPath, args, options).ended;
}

function copyWithCurrentClient(release: string, copy: string): void {
  const filter = (path: string): boolean => !/\.(map|ts)$/.test(path);
  for (const name of ["package.json", "bin", "dist"])
    cpSync(join(release, name), join(copy, name), { recursive: true, filter });
  symlinkSync(join(import.meta.dirname, "../../../../node_modules"), join(copy, "node_modules"), "junction");
  for (const [released, current] of Object.entries(replacements)) {
    const path = join(copy, "dist/src", released);
    if (existsSync(path))
      writeFileSync(path, `export * from "${import.meta.resolve(`../../../src/${current}`)}";\n`);
  }
}
