import { useSignal } from "@preact/signals";
import type { ComponentType, JSX, TargetedSubmitEvent } from "preact";
import { listUnsavedPaths } from "./drafts.ts";
import { environment } from "./environment.ts";
import { access, adminName, isAdminLoginNeeded, logInAsAdmin, server } from "./feedClient.ts";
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

/** The buttons for logging in with the `digest` scheme and for ending all logins. */
export function LoginButton(): JSX.Element {
  const isOpen = useSignal(false);
  const isConfirmingLogout = useSignal(false);
  const handleSubmit = (formData: FormData, { signal }: { signal: AbortSignal }): Promise<void> =>
    logIn({ name: String(formData.get("name")), password: String(formData.get("password")) }, signal);
  const username = currentCredentials.value?.name;
  const names = [
    ...(username === undefined ? [] : [username]),
    ...(adminName.value === null ? [] : [`administrator ${adminName.value}`]),
  ];
  const ensembleName = environment.value.gateway?.name;
  const openLoginDialog = (): void => void (isOpen.value = true);
  const handleLogout = (): void => {
    if (listUnsavedPaths().length === 0) logOut();
    else isConfirmingLogout.value = true;
  };
  return (
    <>
      {username === undefined && names.length > 0 && (
        <button type="button" class="quiet" onClick={openLoginDialog}>
          Log in
        </button>
      )}
      <button type="button" class="quiet" onClick={names.length === 0 ? openLoginDialog : handleLogout}>
        {names.length === 0 ? "Log in" : `Log out (${formatPath(names.join(", "))})`}
      </button>
      {isConfirmingLogout.value && <LogoutDialog onClose={() => (isConfirmingLogout.value = false)} />}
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

function LogoutDialog({ onClose }: { onClose: () => void }): JSX.Element {
  return (
    <Dialog
      title="Log out?"
      submitLabel="Discard and log out"
      onSubmit={async () => logOut()}
      onClose={onClose}
    >
      <p>Logging out discards your unsaved text for {listUnsavedPaths().map(formatPath).join(", ")}.</p>
    </Dialog>
  );
}

/** Wraps a view so that it first prompts for AdminServer credentials if the server requires them. */
export function withAdminLogin(Body: ComponentType): ComponentType {
  return () => (isAdminLoginNeeded.value ? <AdminLoginForm /> : <Body />);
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
