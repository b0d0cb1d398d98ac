#!/usr/bin/env node

if (Number.parseInt(process.versions.node, 10) < 26) {
  console.error(`kvorum needs Node.js 26 or later, but this is ${process.version}: upgrade Node.js`);
  process.exit(1);
}

// An import statement would evaluate the lazy getters of the module, which load further modules.
const { existsSync, readFileSync } = process.getBuiltinModule("node:fs");

// As PID 1 in a container, a process receives only the signals that it has a handler for. The handlers are installed
// before the program loads, so that Ctrl-C and `docker stop` terminate every command at any time.
if (process.pid === 1) {
  const exitCodes = { SIGTERM: 143, SIGINT: 130, SIGHUP: 129 };
  const missed = missedSignal();
  if (missed !== undefined) process.exit(exitCodes[missed]);
  for (const [signal, code] of Object.entries(exitCodes))
    process.on(signal, () => {
      const isOnlyHandler = process.listenerCount(signal) === 1;
      if (isOnlyHandler) process.exit(code);
    });
}

if (existsSync(new URL("../dist/cli/main.js", import.meta.url))) {
  await import("../dist/cli/main.js");
} else {
  console.error("kvorum is not built yet: run `npm ci` (or `npm run build`) in its folder first");
  process.exitCode = 1;
}

/**
 * Returns the signal that PID 1 received while Node.js was starting, if any. Node.js has its own handlers for SIGINT
 * and SIGTERM. They cannot terminate PID 1, but the kernel removes each when it runs.
 */
function missedSignal() {
  // A preloaded module may have removed a handler too.
  const options = [...process.execArgv, process.env.NODE_OPTIONS].join(" ");
  if (/(?:^|[\s"])-r\b|--(?:require|import|(?:experimental.)?loader)/.test(options)) return undefined;
  try {
    const [, mask] = /^SigCgt:\s*\w*(\w{4})$/m.exec(readFileSync("/proc/self/status", "latin1"));
    const [hasInt, hasTerm] = [2, 15].map((number) => (Number.parseInt(mask, 16) >> (number - 1)) & 1);
    // If both are missing, the kernel may not report handlers at all.
    if (hasInt === hasTerm) return undefined;
    return hasTerm ? "SIGINT" : "SIGTERM";
  } catch {
    return undefined;
  }
}
