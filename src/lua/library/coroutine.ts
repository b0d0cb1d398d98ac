import { allocate, budget, spend } from "../budget.ts";
import { badArgument, LuaError } from "../error.ts";
import { currentCoroutine, resume } from "../run/coroutines.ts";
import { yieldControl } from "../run/heap-frames.ts";
import { protect } from "../run/protect.ts";
import { Coroutine, type Value } from "../value.ts";

function create(name: string, args: readonly Value[]): Coroutine {
  const [start] = args;
  if (typeof start !== "function") badArgument(1, name, "Lua function expected");
  spend(1_500);
  allocate(400);
  budget.keepsGarbage = true;
  return new Coroutine(start);
}

function coroutineAt(args: readonly Value[], name: string): Coroutine {
  const [coroutine] = args;
  return coroutine instanceof Coroutine ? coroutine : badArgument(1, name, "coroutine expected");
}

/** Returns the error message if the coroutine cannot be resumed, otherwise "". */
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
    return protect(
      () => resume(coroutine, args.slice(1)),
      (error) => error,
    );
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
