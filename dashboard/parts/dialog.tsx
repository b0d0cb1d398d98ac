import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { useNavigationGuard } from "./route.ts";
import { Conflict, Unconfirmed } from "./write-failures.ts";

interface DialogProps<Result> {
  readonly title: string;
  /** The label of the confirm button. */
  readonly action: string;
  readonly isDangerous?: boolean;
  /**
   * Performs the action. The dialog closes on success and shows the error on failure. After `Unconfirmed`, it
   * locks its inputs and offers only that error's `retry`.
   */
  readonly act: (form: FormData) => Promise<Result> | Result;
  /** Called with the result of `act` or of a retry. */
  readonly done?: (result: Result) => void;
  readonly close: () => void;
  /** Called if the action fails with `Conflict`. */
  readonly conflicted?: () => void;
  /** Disables the confirm button. */
  readonly isBlocked?: boolean;
  /** Makes room for a value editor. */
  readonly isWide?: boolean;
  readonly children?: ComponentChildren;
}

/** A confirmation dialog. Escape and "Cancel" close it, except while it waits for the result of its action. */
export function Dialog<Result>(props: DialogProps<Result>) {
  const { title, action, isDangerous, act, done, close, conflicted, isWide, children } = props;
  const element = useRef<HTMLDialogElement>(null);
  const message = useRef<HTMLParagraphElement>(null);
  const [failure, setFailure] = useState<unknown>();
  const [isBusy, setBusy] = useState(false);
  /** Unlike `isBusy`, it changes before the next event. It stays set after success. */
  const isSubmitted = useRef(false);
  const [isEdited, setEdited] = useState(false);
  const unconfirmed = failure instanceof Unconfirmed ? (failure as Unconfirmed<Result>) : undefined;
  const isBlocked = unconfirmed ? unconfirmed.retry === undefined : props.isBlocked === true;
  useNavigationGuard(isEdited);
  useLayoutEffect(() => {
    element.current!.showModal();
    element.current!.querySelector<HTMLElement>("input, textarea")?.focus();
  }, []);
  // A second Enter must not confirm what the dialog offers next, before the user has read the message.
  useLayoutEffect(() => {
    if (unconfirmed || failure instanceof Conflict) message.current!.focus();
  }, [failure]);

  async function submit(event: SubmitEvent): Promise<void> {
    event.preventDefault();
    // `requestSubmit` works even if the confirm button is disabled.
    if (isSubmitted.current || isBlocked) return;
    isSubmitted.current = true;
    setBusy(true);
    if (!unconfirmed) setFailure(undefined);
    try {
      const result = await (unconfirmed?.retry?.() ?? act(new FormData(event.target as HTMLFormElement)));
      done?.(result);
      // Browsers close even a busy dialog on a second Escape, and another one may be open by now.
      if (element.current !== null) close();
    } catch (error) {
      isSubmitted.current = false;
      setBusy(false);
      setFailure(error);
      if (error instanceof Conflict && element.current !== null) conflicted?.();
    }
  }

  return (
    <dialog
      ref={element}
      class={isWide ? "roomy" : undefined}
      onClose={close}
      onCancel={(event) => isBusy && event.preventDefault()}
      aria-label={title}
    >
      <form
        onInput={() => setEdited(true)}
        onSubmit={(event) => void submit(event)}
        onKeyDown={(event) =>
          event.key === "Enter" && event.repeat && !isTextarea(event) && event.preventDefault()
        }
      >
        <h2>{title}</h2>
        <fieldset class="inputs" disabled={unconfirmed !== undefined}>
          {children}
        </fieldset>
        {failure !== undefined && (
          <p ref={message} class="failure" role="alert" tabIndex={-1}>
            {failure instanceof Error ? failure.message : String(failure)}
          </p>
        )}
        <div class="buttons">
          <button type="button" disabled={isBusy} onClick={close}>
            {unconfirmed ? "Close" : "Cancel"}
          </button>
          <button
            type="submit"
            class={isDangerous ? "danger" : "main"}
            disabled={isBusy || isBlocked}
            // The second click of a double click could confirm something that the user has not seen.
            onClick={(event) => event.detail > 1 && event.preventDefault()}
          >
            {isBusy ? "…" : unconfirmed ? "Try again" : action}
          </button>
        </div>
      </form>
    </dialog>
  );
}

function isTextarea({ target }: Event): boolean {
  return target instanceof HTMLTextAreaElement;
}
