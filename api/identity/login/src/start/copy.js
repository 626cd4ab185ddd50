// Copies the text beside a button. Without TLS there is no clipboard, so the text is selected instead.
for (const button of document.querySelectorAll('[data-copy]')) {
  button.addEventListener('click', async () => {
    const code = button.parentElement?.querySelector('code');
    if (!code) return;
    try {
      await navigator.clipboard.writeText(code.textContent ?? '');
      button.toggleAttribute('data-copied', true);
      setTimeout(() => button.removeAttribute('data-copied'), 1500);
    } catch {
      getSelection()?.selectAllChildren(code);
    }
  });
}
