// Rewrites the times of a page in the browser's zone, unless the person chose UTC in the console. Tooltips keep UTC.
if (!document.cookie.split('; ').includes('only1mcp-utc=true')) {
  for (const time of document.querySelectorAll('time')) {
    time.textContent = new Date(time.dateTime).toLocaleString('en', {
      year: 'numeric', month: 'short', day: 'numeric', hour: '2-digit', minute: '2-digit', hourCycle: 'h23', timeZoneName: 'short',
    });
  }
}
