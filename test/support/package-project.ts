import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Running } from "./command-line.ts";
import { TemporaryFolder } from "./temporary-folder.ts";

const root = join(import.meta.dirname, "../../..");

/** A temporary npm project that depends on the packed tarball of this checkout. */
export class PackageProject extends TemporaryFolder {
  /** The `packages` and kvorum's dependencies are links into this checkout, so that no registry is needed. */
  async install(packages: readonly string[]): Promise<void> {
    await this.run("npm", ["pack", "--ignore-scripts", "--pack-destination", this.path], root);
    const { version, dependencies } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
    const linked = [...Object.keys(dependencies), "@types/node", ...packages];
    const devDependencies = {
      kvorum: `file:kvorum-${version}.tgz`,
      ...Object.fromEntries(linked.map((name) => [name, `file:${join(root, "node_modules", name)}`])),
    };
    this.write("package.json", JSON.stringify({ type: "module", devDependencies }));
    await this.run("npm", [
      "install",
      "--offline",
      "--ignore-scripts",
      "--no-audit",
      "--install-links=false",
      "--legacy-peer-deps",
    ]);
  }

  write(name: string, text: string): void {
    writeFileSync(join(this.path, name), text);
  }

  /** Runs a program, and returns its output if it succeeds. */
  async run(command: string, args: readonly string[], directory: string = this.path): Promise<string> {
    const environment = { NO_COLOR: "1", DO_NOT_TRACK: "1", npm_config_update_notifier: "false" };
    const { code, stdout, stderr } = await new Running(command, args, { directory, environment }).ended;
    assert.equal(code, 0, `${command} ${args.join(" ")}\n${stdout}\n${stderr}`);
    return stdout + stderr;
  }
}
