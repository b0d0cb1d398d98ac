/**
 * In Node.js 20, a `vm` context such as Jest's jsdom environment lacks the symbols that `using` needs. esbuild's
 * `inject` replaces them with these exports. Babel and esbuild compile `using` with the same fallbacks.
 */
const dispose: symbol = globalThis.Symbol.dispose ?? Symbol.for("Symbol.dispose");
const asyncDispose: symbol = globalThis.Symbol.asyncDispose ?? Symbol.for("Symbol.asyncDispose");

export { asyncDispose as "Symbol.asyncDispose", dispose as "Symbol.dispose" };
