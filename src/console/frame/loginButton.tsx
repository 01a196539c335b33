import { useSignal } from "@preact/signals";
import type { JSX } from "preact";
import { DialogBox } from "../dialogBox.tsx";
import { nameText } from "../nameText.ts";
import { place } from "../pagePlace.ts";
import { login, logIn, logOut } from "../pageSession.ts";
import { LoginFields } from "../parts.tsx";

/** Logs the page's session in, by the scheme `digest`, and out. */
export function LoginButton(): JSX.Element {
  const isOpen = useSignal(false);
  const submit = (form: FormData, { signal }: { signal: AbortSignal }): Promise<void> =>
    logIn({ name: String(form.get("name")), password: String(form.get("password")) }, signal);
  const name = login.value?.name;
  const ensemble = place.value.gateway?.name;
  return (
    <>
      <button
        type="button"
        class="quiet"
        title={name === undefined ? undefined : "Log out"}
        onClick={() => (name === undefined ? (isOpen.value = true) : logOut())}
      >
        {name === undefined ? "Log in" : nameText(name)}
        {name !== undefined && <span class="unseen">: log out</span>}
      </button>
      {isOpen.value && (
        <DialogBox title="Log in" action="Log in" onSubmit={submit} onClose={() => (isOpen.value = false)}>
          <p>
            Authenticate with the digest scheme. The credentials are kept only in this tab
            {ensemble === undefined ? "" : ` and sent only to ${ensemble}`}.
          </p>
          <LoginFields />
        </DialogBox>
      )}
    </>
  );
}
