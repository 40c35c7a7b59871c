import pytest

from accounting.demo import Demo


@pytest.fixture
def demo(mpss, workdir):
    """An empty country for one test."""
    with Demo(mpss, workdir) as demo:
        yield demo
