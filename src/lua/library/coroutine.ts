import { budget, spend } from "../budget.ts";
import { badArgument, LuaError } from "../error.ts";
import { currentCoroutine, resume, yieldControl } from "../run/coroutines.ts";
import { Coroutine, type Value } from "../value.ts";

function create(name: string, args: readonly Value[]): Coroutine {
  const [start] = args;
  if (typeof start !== "function") badArgument(1, name, "Lua function expected");
  spend(1_500);
  return new Coroutine(start);
}

function coroutineAt(args: readonly Value[], name: string): Coroutine {
  const [coroutine] = args;
  return coroutine instanceof Coroutine ? coroutine : badArgument(1, name, "coroutine expected");
}

/** Why a coroutine cannot go on; "": it can. */
function refusalOf({ status }: Coroutine): string {
  if (status === "suspended") return "";
  return `cannot resume ${status === "dead" ? "dead" : "non-suspended"} coroutine`;
}

export const coroutineLibrary: Readonly<Record<string, Value>> = {
  create: (...args) => create("create", args),
  resume: (...args) => {
    const coroutine = coroutineAt(args, "resume");
    const refusal = refusalOf(coroutine);
    if (refusal !== "") return [false, refusal];
    const { depth } = budget;
    try {
      return [true, ...resume(coroutine, args.slice(1))];
    } catch (error) {
      if (!(error instanceof LuaError)) throw error;
      budget.depth = depth;
      spend(4_000);
      return [false, error.value];
    }
  },
  running: () => currentCoroutine(),
  status: (...args) => coroutineAt(args, "status").status,
  wrap: (...args) => {
    const coroutine = create("wrap", args);
    return (...values) => {
      const refusal = refusalOf(coroutine);
      if (refusal !== "") throw new LuaError(refusal, 1);
      return resume(coroutine, values);
    };
  },
  yield: yieldControl,
};
