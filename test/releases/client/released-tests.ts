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

export const root: string = join(import.meta.dirname, "../../../..");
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
  copyWithCurrentClient(releaseFolder(commit), copy.path, ".ts");
  const pathOf = ({ name }: TestFile): string => join(copy.path, testFolder, name + suffix);
  for (const file of files) writeFileSync(pathOf(file), file.code);
  const args = ["--test-reporter=spec", join(import.meta.dirname, "suites.js"), ...files.map(pathOf)];
  // With the inherited NODE_TEST_CONTEXT, the process would ignore the reporter.
  const options = { environment: { NODE_TEST_CONTEXT: "" }, runMsMax: 600_000 };
  return await new Running(process.execPath, args, options).ended;
}

/** Type-checks the sources of a release's tests against the declarations of the working tree. */
export async function checkWithCurrentTypes(commit: string): Promise<Ending> {
  using copy = new TemporaryFolder();
  const release = releaseFolder(commit);
  copyWithCurrentClient(release, copy.path, ".js");
  const files = readdirSync(join(release, "test/client")).map((name) => {
    const source = readFileSync(join(release, "test/client", name), "utf8");
    const path = join(copy.path, testFolder, name);
    // The tests import public types from the modules that define them. `virtual-jobs.ts` creates the release's own worker,
    // whose handlers need that release's types.
    const withPublicTypes = source.replace(/^(import type .*)"..\/..\/src\/client\/.*"/gm, '$1"kvorum"');
    writeFileSync(path, source.includes('"./virtual-jobs.ts"') ? source : withPublicTypes);
    return path;
  });
  const compilerOptions = {
    noEmit: true,
    incremental: false,
    tsBuildInfoFile: null,
    rootDir: ".",
    customConditions: [],
  };
  const project = { extends: join(release, "tsconfig.json"), compilerOptions, files, include: [] };
  writeFileSync(join(copy.path, "tsconfig.json"), JSON.stringify(project));
  return await new Running(
    process.execPath,
    [join(root, "node_modules/typescript/bin/tsc"), "-p", copy.path],
    {},
  ).ended;
}

export function manifestOf(folder: string): { exports: Record<string, Record<string, string>> } {
  return JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));
}

function copyWithCurrentClient(release: string, copy: string, unused: ".js" | ".ts"): void {
  const filter = (path: string): boolean => !path.endsWith(".map") && !path.endsWith(unused);
  for (const name of ["README.md", "bin", "dist", "docs"])
    cpSync(join(release, name), join(copy, name), { recursive: true, filter });
  for (const name of ["node_modules", "dist/lib"])
    symlinkSync(join(root, name), join(copy, name), "junction");
  // The examples of the manual import "kvorum" and its adapters, which must resolve to the current library.
  const manifest = { ...manifestOf(release), exports: manifestOf(root).exports };
  writeFileSync(join(copy, "package.json"), JSON.stringify(manifest));
  for (const [released, current] of Object.entries(replacements)) {
    const path = join(copy, "dist/src", released);
    if (!existsSync(join(release, "dist/src", released))) continue;
    writeFileSync(path, `export * from "${import.meta.resolve(`../../../src/${current}`)}";\n`);
    writeFileSync(path.replace(/js$/, "d.ts"), 'export * from "kvorum";\n');
  }
}
