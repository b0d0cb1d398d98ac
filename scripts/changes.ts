import { execFileSync } from "node:child_process";

/** Returns, for each file with new or changed lines since `revision`, a function that tests a line's number. */
export function changedLines(root: string, revision: string): Map<string, (line: number) => boolean> {
  const options = ["--unified=0", "--find-renames", "--no-prefix", "--no-color", "--no-ext-diff"];
  const diff = git(root, "diff", ...options, commitOf(root, revision));
  const files = new Map(untrackedFiles(root).map((file) => [file, (_line: number): boolean => true]));
  for (const section of diff.split(/^diff --git /m)) {
    const hunks = [...section.matchAll(/^@@ \S+ \+(\d+)(?:,(\d+))? @@/gm)]
      .map(([, first, count = 1]) => ({ first: Number(first), end: Number(first) + Number(count) }))
      .filter(({ first, end }) => first < end);
    if (hunks.length === 0) continue;
    const [, file] = /^\+\+\+ (.+?)\t?$/m.exec(section)!;
    files.set(file!, (line) => hunks.some(({ first, end }) => first <= line && line < end));
  }
  return files;
}

function untrackedFiles(root: string): string[] {
  return git(root, "ls-files", "--others", "--exclude-standard").split("\n").filter(Boolean);
}

/** Resolves a revision. Given the name of a file instead, `git diff` would compare only that file. */
function commitOf(root: string, revision: string): string {
  try {
    return git(root, "rev-parse", "--verify", "--quiet", "--end-of-options", `${revision}^{commit}`).trim();
  } catch {
    throw new Error(`"${revision}" is not a commit of this repository: pass a hash, a branch or HEAD~N`);
  }
}

function git(root: string, ...args: string[]): string {
  return execFileSync("git", ["-c", "core.quotePath=false", ...args], {
    cwd: root,
    encoding: "utf8",
    maxBuffer: Number.POSITIVE_INFINITY,
  });
}
