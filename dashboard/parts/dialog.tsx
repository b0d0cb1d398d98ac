import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { Conflict } from "../cluster/ask.ts";
import { useNavigationGuard } from "./route.ts";

interface DialogProps {
  readonly title: string;
  /** The label of the confirm button. */
  readonly action: string;
  readonly isDangerous?: boolean;
  /** Performs the action. The dialog closes on success and shows the error on failure. */
  readonly act: (form: FormData) => Promise<void> | void;
  readonly close: () => void;
  /** Called if the action fails with `Conflict`. The dialog then no longer offers the action. */
  readonly conflicted?: () => void;
  /** Disables the confirm button. */
  readonly isBlocked?: boolean;
  /** Makes room for a value editor. */
  readonly isWide?: boolean;
  readonly children?: ComponentChildren;
}

/** A confirmation dialog. Escape and "Cancel" close it without performing the action. */
export function Dialog(props: DialogProps) {
  const { title, action, isDangerous, act, close, conflicted, isBlocked, isWide, children } = props;
  const element = useRef<HTMLDialogElement>(null);
  const [failure, setFailure] = useState("");
  const [isBusy, setBusy] = useState(false);
  const [hasConflict, setConflict] = useState(false);
  const [isEdited, setEdited] = useState(false);
  useNavigationGuard(isEdited);
  useLayoutEffect(() => {
    element.current!.showModal();
    element.current!.querySelector<HTMLElement>("input, textarea")?.focus();
  }, []);

  async function submit(event: SubmitEvent): Promise<void> {
    event.preventDefault();
    if (hasConflict) return;
    setBusy(true);
    setFailure("");
    try {
      await act(new FormData(event.target as HTMLFormElement));
      close();
    } catch (error) {
      setFailure(error instanceof Error ? error.message : String(error));
      setBusy(false);
      setConflict(error instanceof Conflict);
      if (error instanceof Conflict) conflicted?.();
    }
  }

  return (
    <dialog ref={element} class={isWide ? "roomy" : undefined} onClose={close} aria-label={title}>
      <form onInput={() => setEdited(true)} onSubmit={(event) => void submit(event)}>
        <h2>{title}</h2>
        {children}
        {failure !== "" && (
          <p class="failure" role="alert">
            {failure}
          </p>
        )}
        <div class="buttons">
          <button type="button" onClick={close}>
            Cancel
          </button>
          {!hasConflict && (
            <button type="submit" class={isDangerous ? "danger" : "main"} disabled={isBusy || isBlocked}>
              {isBusy ? "…" : action}
            </button>
          )}
        </div>
      </form>
    </dialog>
  );
}
