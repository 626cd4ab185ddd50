// The checkboxes of tables: all at once, a range with Shift, and the number selected.

/** @param {Element} table */
const rowBoxes = (table) => /** @type {HTMLInputElement[]} */ (Array.from(table.querySelectorAll('tbody .row-select input')));

/** @param {Element} table */
function showSelection(table) {
  const boxes = rowBoxes(table);
  const count = boxes.filter((box) => box.checked).length;
  const head = table.querySelector('[data-select-all]');
  if (head instanceof HTMLInputElement) {
    head.checked = count > 0 && count === boxes.length;
    head.indeterminate = count > 0 && count < boxes.length;
  }
  const status = boxes[0]?.form?.querySelector('[data-selected-count]');
  if (!status) return;
  status.textContent = count ? `${count} selected on this page` : 'None selected';
  status.parentElement?.querySelectorAll('button').forEach((button) => (button.disabled = !count));
}

/** @type {HTMLInputElement | undefined} */
let rangeStart;

document.addEventListener('click', ({ target, shiftKey }) => {
  if (!(target instanceof HTMLInputElement)) return;
  const table = target.closest('.row-select')?.closest('.table');
  if (!table) return;
  const boxes = rowBoxes(table);
  const ends = [target, (shiftKey && rangeStart) || target].map((box) => boxes.indexOf(box)).filter((at) => at >= 0);
  const affected = 'selectAll' in target.dataset ? boxes : boxes.slice(Math.min(...ends), Math.max(...ends) + 1);
  affected.forEach((box) => (box.checked = target.checked));
  rangeStart = target;
  showSelection(table);
});

// A deferred table arrives after the page.
new MutationObserver(() => document.querySelectorAll('.bulk-bar:has([data-selected-count]:empty) + .table').forEach(showSelection))
  .observe(document.body, { childList: true, subtree: true });

// After Back, the browser restores the checkboxes once the page has loaded.
addEventListener('pageshow', () => setTimeout(() => document.querySelectorAll('.table.selectable').forEach(showSelection)));
