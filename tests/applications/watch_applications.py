"""The applications of `score.py watch`: those of `warm`, and more that delete and rewrite keys."""

from dataclasses import replace

import applications
import warm_applications
from traffic import Request, Site, application, remember

catalogue = warm_applications.catalogue
crawler = warm_applications.crawler
news = warm_applications.news
drupal_like = warm_applications.drupal_like
laravel_like = warm_applications.laravel_like
stock_and_search = warm_applications.stock_and_search
unknown_ids = warm_applications.unknown_ids
wordpress_like = applications.wordpress_like
magento_like = replace(applications.magento_like, policy="allkeys-lru")
spring_session_like = applications.spring_session_like
php_sessions = applications.php_sessions


@application(room=0.4)
def invalidations(site: Site) -> None:
    """No TTLs. Purchases delete popular products, and an import deletes any, whether they are cached or not."""
    product = site.zipf(8000, 0.9)

    def delete(number: int) -> Request:
        yield ("DEL", f"product:{number}")

    site.requests(120, lambda: remember(site, f"product:{product()}", 3000, None))
    site.requests(10, lambda: delete(product()))
    site.requests(150, lambda: delete(site.random.randrange(8000)))
