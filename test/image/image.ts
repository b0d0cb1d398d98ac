import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { chmodSync, cpSync, mkdirSync, readFileSync, realpathSync, symlinkSync } from "node:fs";
import { join, posix } from "node:path";
import { Running } from "../support/command-line.ts";

/** A stage of a Dockerfile after its instructions have been executed. */
export interface Image {
  /** The directory with the files that the instructions have created. */
  readonly root: string;
  readonly environment: Record<string, string>;
  /** The arguments of the instructions that only describe the image, such as USER. */
  readonly config: Record<string, string>;
}

const buildMsMax = 600_000;
/** The installation of Node.js that stands for that of the base image. */
export const nodePrefix: string = join(
  realpathSync(process.env.KVORUM_TESTS_IMAGE_NODE || process.execPath),
  "../..",
);

/**
 * Executes the instructions of deploy/Dockerfile with bubblewrap, and returns the last stage. The host's system
 * directories stand for the base image. The stages are stored in `folder`.
 */
export async function buildImage(folder: string): Promise<Image> {
  const stages = new Map<string, Image>();
  let image!: Image;
  const text = readFileSync("deploy/Dockerfile", "utf8").replaceAll("\\\n", "");
  for (const [, instruction = "", argument = ""] of text.matchAll(/^([A-Z]+) (.*)/gm)) {
    const words = argument.split(/\s+/);
    if (instruction === "FROM") {
      image = baseImage(join(folder, `stage-${stages.size}`));
      stages.set(`--from=${words[2]}`, image);
    } else if (instruction === "COPY") copy(words.at(-2)!, words.at(-1)!, stages.get(words[0]!), image);
    else if (instruction === "RUN") await run(argument, image);
    else if (instruction === "ENV")
      Object.assign(image.environment, Object.fromEntries(words.map((word) => word.split("="))));
    else {
      assert.match(instruction, /^(?:WORKDIR|USER|VOLUME|EXPOSE|HEALTHCHECK|ENTRYPOINT|CMD)$/);
      image.config[instruction] = argument;
    }
  }
  return image;
}

/** Returns the arguments of bubblewrap that mount an image as the root and enter it. */
export function enter({ root, config, environment }: Image, mode: "--bind" | "--ro-bind"): string[] {
  return [
    ...[mode, root, "/"],
    ...["/usr", "/bin", "/lib", "/lib64", "/etc"].flatMap((path) => ["--ro-bind-try", path, path]),
    ...[mode, join(root, "usr/local/bin"), "/usr/local/bin", "--ro-bind", nodePrefix, "/opt/node"],
    ...["--unshare-pid", "--die-with-parent", "--proc", "/proc", "--dev", "/dev", "--chdir", config.WORKDIR!],
    ...Object.entries(environment).flatMap((variable) => ["--setenv", ...variable]),
  ];
}

function baseImage(root: string): Image {
  for (const path of ["usr/local/bin", "tmp"]) mkdirSync(join(root, path), { recursive: true });
  chmodSync(join(root, "tmp"), 0o1777);
  mkdirSync(join(root, "opt"));
  for (const name of ["node", "npm"]) symlinkSync(`/opt/node/bin/${name}`, join(root, "usr/local/bin", name));
  return { root, environment: { PATH: "/usr/local/bin:/usr/bin:/bin" }, config: { WORKDIR: "/" } };
}

function copy(source: string, target: string, stage: Image | undefined, { root, config }: Image): void {
  const ignored = readFileSync(".dockerignore", "utf8").split("\n");
  cpSync(join(stage?.root ?? "", source), join(root, posix.resolve(config.WORKDIR!, target)), {
    recursive: true,
    verbatimSymlinks: true,
    filter: (path) => !ignored.includes(path),
  });
}

/** Executes a RUN instruction. npm uses the host's registry and cache. */
async function run(command: string, image: Image): Promise<void> {
  const [cache, registry, cafile] = ["cache", "registry", "cafile"].map((name) =>
    String(execFileSync("npm", ["config", "get", name])).trim(),
  );
  // Reaching the registry may need files outside the system directories.
  const mounts = [cafile, process.env.NODE_EXTRA_CA_CERTS, "/run/systemd/resolve"].flatMap((path = "") =>
    /^\/(?!etc\/|usr\/)/.test(path) ? ["--ro-bind-try", path, path] : [],
  );
  const args = [
    ...enter(image, "--bind"),
    ...mounts,
    "--bind-try",
    cache!,
    "/npm-cache",
    "sh",
    "-c",
    command,
  ];
  const environment = {
    npm_config_cache: "/npm-cache",
    npm_config_registry: registry!,
    npm_config_cafile: cafile!,
    npm_config_prefer_offline: "true",
    TMPDIR: "/tmp",
  };
  const { code, stdout, stderr } = await new Running("bwrap", args, { environment, runMsMax: buildMsMax })
    .ended;
  assert.equal(code, 0, `${command}\n${stdout}\n${stderr}`);
}
