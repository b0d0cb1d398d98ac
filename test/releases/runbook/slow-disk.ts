import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";

/**
 * Preloaded with `--import`, this delays each sync and synchronous write of a process. Unlike the disk of the chaos
 * runs, it works in the executables of all releases, and in the members that a supervisor starts.
 */
const delayMs = 60;

type Callback = (error: unknown, result?: number) => void;

const synchronous = new Set<unknown>();

/** Replaces the callback in each call of a function of `fs`. */
function intercept(name: keyof typeof fs, replace: (args: unknown[], callback: Callback) => Callback): void {
  const original = fs[name] as (...args: unknown[]) => void;
  const replacement = (...args: unknown[]): void =>
    original(...args.slice(0, -1), replace(args, args.at(-1) as Callback));
  // The descriptors include the symbol that tells `promisify` how to name the results.
  Object.assign(fs, {
    [name]: Object.defineProperties(replacement, Object.getOwnPropertyDescriptors(original)),
  });
}

function delayed(callback: Callback): Callback {
  return (...results) => void setTimeout(callback, delayMs, ...results);
}

intercept("open", ([, flags], callback) => (error, descriptor) => {
  if (Number(flags) & fs.constants.O_DSYNC) synchronous.add(descriptor);
  else synchronous.delete(descriptor);
  callback(error, descriptor);
});
intercept("fdatasync", (_, callback) => delayed(callback));
for (const name of ["write", "writev"] as const)
  intercept(name, ([descriptor], callback) => (synchronous.has(descriptor) ? delayed(callback) : callback));
syncBuiltinESMExports();
