import { useSignal } from "@preact/signals";
import type { ComponentType, JSX, TargetedSubmitEvent } from "preact";
import { environment } from "./environment.ts";
import { access, logInAsAdmin, server } from "./feedClient.ts";
import { formatPath } from "./format.ts";
import { Dialog } from "./forms.tsx";
import { currentCredentials, logIn, logOut } from "./session.ts";

export function CredentialFields({ placeholder }: { placeholder?: string }): JSX.Element {
  return (
    <>
      <label>
        Username
        <input name="name" required autocomplete="username" placeholder={placeholder} />
      </label>
      <label>
        Password
        <input name="password" type="password" autocomplete="current-password" />
      </label>
    </>
  );
}

/** The button for logging in with the `digest` scheme and for logging out. */
export function LoginButton(): JSX.Element {
  const isOpen = useSignal(false);
  const handleSubmit = (formData: FormData, { signal }: { signal: AbortSignal }): Promise<void> =>
    logIn({ name: String(formData.get("name")), password: String(formData.get("password")) }, signal);
  const username = currentCredentials.value?.name;
  const ensembleName = environment.value.gateway?.name;
  return (
    <>
      <button
        type="button"
        class="quiet"
        title={username === undefined ? undefined : "Log out"}
        onClick={() => (username === undefined ? (isOpen.value = true) : logOut())}
      >
        {username === undefined ? "Log in" : formatPath(username)}
        {username !== undefined && <span class="unseen">: log out</span>}
      </button>
      {isOpen.value && (
        <Dialog
          title="Log in"
          submitLabel="Log in"
          onSubmit={handleSubmit}
          onClose={() => (isOpen.value = false)}
        >
          <p>
            Authenticate with the digest scheme. The credentials are kept only in this tab
            {ensembleName === undefined ? "" : ` and sent only to ${ensembleName}`}.
          </p>
          <CredentialFields />
        </Dialog>
      )}
    </>
  );
}

/** Wraps a view so that it first prompts for AdminServer credentials if the server requires them. */
export function withAdminLogin(Body: ComponentType): ComponentType {
  return () => (access.value?.login === "needed" ? <AdminLoginForm /> : <Body />);
}

function AdminLoginForm(): JSX.Element {
  const handleSubmit = (event: TargetedSubmitEvent<HTMLFormElement>): void => {
    event.preventDefault();
    const formData = new FormData(event.currentTarget);
    logInAsAdmin(`digest ${String(formData.get("name"))}:${String(formData.get("password"))}`);
  };
  const error = access.value?.error;
  return (
    <form class="panel gate" onSubmit={handleSubmit}>
      <h2>Administrator login</h2>
      <p>
        {server.value?.guest === undefined
          ? "This view requires AdminServer credentials. Log in as the superuser that " +
            "DigestAuthenticationProvider.superDigest defines, or as a user to whom the ACL of / grants all permissions."
          : "This view requires the observer's superuser credentials, which are stored in the “login” " +
            "file in its data directory."}
      </p>
      <CredentialFields placeholder="super" />
      <p role="alert" class={error === undefined ? "unseen" : "note bad"}>
        {error}
      </p>
      <button type="submit" class="primary">
        Log in
      </button>
    </form>
  );
}
